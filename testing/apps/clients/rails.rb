# Tests a counter through Rails' cache. The same test must pass on Redis and on idgen.
#
# usage: rails.rb URL

require "active_support"
require "active_support/cache"
require "securerandom"

fail_loudly = ->(exception:, **) { raise exception }
cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, url: ARGV[0], read_timeout: 60, error_handler: fail_loudly)
key = "rails:#{SecureRandom.uuid}"
counts = [1, 10].map { |amount| cache.increment(key, amount, expires_in: 600) }
abort "error: the counts are #{counts}" unless counts == [1, 11]
puts "Rails #{ActiveSupport.version}: ok"
