# Runs the sample for Rails, whose file is the first argument, in the database of DATABASE_URL. The second argument names the case.
require "active_record"
require "active_record/fixtures"
require "minitest"
require "tempfile"

ActiveRecord::Base.establish_connection(ENV.fetch("DATABASE_URL").sub(/^mysql:/, "mysql2:"))
load ARGV[0]

class Account < ActiveRecord::Base; end

def db = ActiveRecord::Base.connection
def postgres? = db.adapter_name == "PostgreSQL"
def other_worker_pays(token) = Thread.new { pay(7, token) }.join

def state_of
  yield
  "accepted"
rescue ActiveRecord::StatementInvalid => error
  postgres? ? error.cause.result.error_field(PG::PG_DIAG_SQLSTATE) : error.cause.sql_state
end

class PaymentTest < Minitest::Test
  include ActiveRecord::TestFixtures

  def test_pays_twice
    2.times { pay(7, 9) }
    assert_equal 980, Account.find(7).balance
  end
end

class RefusalTest < Minitest::Test
  include ActiveRecord::TestFixtures
  self.use_transactional_tests = false

  def test_refuses
    pay(7, 2)
    assert_equal("LK001", state_of { pay(7, 1) })
  end
end

case ARGV[1]
when "migrate"
  ActiveRecord::Migration.suppress_messages { ActiveRecord::Migration.execute File.read("clients/sql/postgres.sql") }
when "cache"
  # Rails turns the cache on for each request and each job.
  Account.cache do
    Account.find(7)
    other_worker_pays(1)
    pay(7, 2)
    fenced("accounts/7", 2) { Account.find(7) }
    other_worker_pays(3)
    puts(state_of { pay(7, 2) })
  end
  puts Account.find(7).balance
when "structure"
  tasks = ActiveRecord::Tasks::DatabaseTasks
  Tempfile.create("structure.sql") do |file|
    tasks.structure_dump(ActiveRecord::Base.connection_db_config, file.path)
    db.execute("drop procedure lockkeeper_fence")
    db.execute("drop function lockkeeper_require_fence") if postgres?
    %w[accounts lockkeeper_fences].each { |table| db.drop_table(table) }
    tasks.structure_load(ActiveRecord::Base.connection_db_config, file.path)
  end
  Account.create!(id: 7, balance: 1000)
  puts([2, 1].map { |token| state_of { pay(7, token) } })
when "tests"
  puts([PaymentTest.new("test_pays_twice"), RefusalTest.new("test_refuses")].flat_map { |test| test.run.failures.map(&:message) })
  puts Account.find(7).balance
end
