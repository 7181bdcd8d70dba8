apiVersion: v2
name: quorate
description: A cluster of Quorate, a distributed key-value store
type: application
version: 0.5.0
kubeVersion: ">=1.27.0-0"
