// Prints the public API of the built Node.js package, as in node_names.txt: its declarations, and what it exports
// when it runs. Each line is one fact that a program may rely on. A compatible change only adds lines, or alternatives
// to a line with "takes".
const { createRequire } = require("node:module");
const path = require("node:path");

const PACKAGE = path.join(__dirname, "../../client/node");
const ts = createRequire(`${PACKAGE}/`)("typescript/sync");

const index = path.join(PACKAGE, "dist/index.d.ts");
using api = new ts.API();
const program = api.createProgram([index], {
  strict: true,
  module: ts.ModuleKind.NodeNext,
  types: ["node"],
  typeRoots: [path.join(PACKAGE, "node_modules/@types")],
});
const { checker } = program.getProject();
const names = new Set();

const text = (type) => checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation);
const alternatives = (type) => (type.isUnionType() ? type.getTypes() : [type]);
const union = (type) => alternatives(type).map(text).sort().join(" | ");
const isOptional = (symbol) => (symbol.flags & ts.SymbolFlags.Optional) !== 0;

/** An object whose properties are all optional, whether its type has a name or not. */
function isOptions(type) {
  const properties = type.getProperties();
  const isObject = (type.flags & ts.TypeFlags.Object) !== 0 || type.isIntersectionType();
  return isObject && properties.length > 0 && properties.every(isOptional);
}

function addInput(name, type) {
  const options = alternatives(type).find(isOptions);
  if (options) {
    names.add(`${name} is options`);
    for (const each of options.getProperties()) addInput(`${name}.${each.name}`, checker.getTypeOfSymbol(each));
  } else {
    // A parameter that takes nothing yet may take anything later.
    if (text(type) !== "undefined") names.add(`${name} takes ${union(type)}`);
  }
}

function addCalls(name, signatures) {
  signatures.forEach((signature, overload) => {
    const call = overload === 0 ? name : `${name}#${overload + 1}`;
    const required = signature.declaration.resolve().parameters.filter((each) => !checker.isOptionalParameter(each));
    names.add(`${call} needs ${required.length} and returns ${union(signature.getReturnType())}`);
    signature.getParameters().forEach((each, position) => {
      addInput(`${call} ${position + 1}`, checker.getTypeOfSymbol(each));
    });
  });
}

function addMembers(name, type) {
  for (const member of type.getProperties()) {
    const isOwn = member.declarations?.some((each) => each.path.startsWith(`${PACKAGE}/dist/`));
    if (!isOwn || member.name.startsWith("#")) continue;
    const full = `${name}.${member.name.replace(/^__@(\w+)@\d+$/, "[Symbol.$1]")}`;
    const memberType = checker.getTypeOfSymbol(member);
    if (memberType.getCallSignatures().length > 0) addCalls(full, memberType.getCallSignatures());
    else names.add(`${full} is ${union(memberType)}`);
  }
}

function addValue(name, type) {
  const isPublic = ({ declaration }) =>
    declaration && (declaration.resolve().modifierFlags & ts.ModifierFlags.Private) === 0;
  addCalls(name, type.getCallSignatures());
  addCalls(`new ${name}`, type.getConstructSignatures().filter(isPublic));
  if (type.getConstructSignatures().length === 0) addMembers(name, type);
}

for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(index)))) {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  if (symbol.flags & ts.SymbolFlags.Value) addValue(exported.name, checker.getTypeOfSymbol(symbol));
  if (symbol.flags & ts.SymbolFlags.Type) {
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    if (type.isUnionType() || isOptions(type)) addInput(`type ${exported.name}`, type);
    else addMembers(exported.name, type);
  }
}

for (const [name, value] of Object.entries(require(PACKAGE))) {
  names.add(`export ${typeof value} ${name}`);
  for (let base = Object.getPrototypeOf(value); base?.name; base = Object.getPrototypeOf(base)) {
    names.add(`class ${name} is a ${base.name}`);
  }
}

console.log([...names].sort().join("\n"));
