# Uses two of Sidekiq's queues, a scheduled job, a failure, statistics and metrics. See ../queues_test.py.
require "sidekiq"
require "sidekiq/api"
require "sidekiq/metrics/query"
require "timeout"

Sidekiq.configure_server { |config| config.redis = {timeout: 70} } if ENV["PATIENT"]

class Record
  include Sidekiq::Job

  def perform(number)
    raise "this job fails" if number.negative?
    Sidekiq.redis do |store|
      store.multi do |together|
        together.rpush("done:sidekiq", number)
        together.incr("count:sidekiq")
      end
    end
  rescue RedisClient::CommandError
    # In a long outage Sidekiq cannot store the retry of a failed job, and only logs it.
    ENV["PATIENT"] ? retry : raise
  end
end

def done = Sidekiq.redis { |store| store.lrange("done:sidekiq", 0, -1) }.map(&:to_i).uniq.sort

def features
  Record.perform_async(-1)
  Record.set(queue: "low").perform_in(1, 0)
  Record.perform_bulk((1..20).zip)
  Timeout.timeout(300) do
    sleep 0.2 until done == [*0..20] && Sidekiq::Stats.new.retry_size == 1 && Sidekiq::ProcessSet.new.count == 1
    sleep 0.2 until Sidekiq::Metrics::Query.new.for_job("Record").job_results["Record"].hist.values.flatten.sum > 0
  end
end

def feed = $stdin.each_line { |line| Record.perform_async(line.to_i) }

send(ARGV.first) if $PROGRAM_NAME == __FILE__
