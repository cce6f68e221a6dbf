# Both versions of a Rails app, which ledger.py drives through its standard input.
# The lines that depend on the version are those of the section "Rails" in docs/guides/migration/orms.md.

require "rails"
require "active_record/railtie"

class Club < Rails::Application
  config.load_defaults Rails::VERSION::STRING.to_f
  config.root = __dir__
  config.eager_load = false
  config.logger = Logger.new(nil)
  config.secret_key_base = "test"
end
Club.initialize!

ON_POSTGRES = ENV.fetch("DATABASE_URL").start_with?("postgres")
ON_VIEWS = ENV.fetch("VERSION") == "next" && ON_POSTGRES
NAMES_NEW_COLUMNS = ENV.fetch("VERSION") == "next" && !ON_POSTGRES
USER_ID = NAMES_NEW_COLUMNS ? "user_id_new" : "user_id"

if ON_VIEWS
  require "active_record/connection_adapters/postgresql_adapter"

  module KeysOfViews
    def primary_keys(table)
      %w[users teams tickets memberships].include?(table.to_s) ? ["id"] : super
    end
  end
  ActiveRecord::ConnectionAdapters::PostgreSQLAdapter.prepend(KeysOfViews)
end

class User < ActiveRecord::Base
  self.primary_key = NAMES_NEW_COLUMNS ? "id_new" : "id"
  self.ignored_columns += NAMES_NEW_COLUMNS ? %w[id] : %w[id_new]
  before_create { self.id = NewIds.next } if NAMES_NEW_COLUMNS
  has_many :tickets, foreign_key: USER_ID
  has_many :memberships, foreign_key: USER_ID
  has_many :teams, through: :memberships
end

class Team < ActiveRecord::Base
  self.primary_key = "id"
  self.ignored_columns += %w[id_new]
end

class Ticket < ActiveRecord::Base
  self.primary_key = "id"
  self.ignored_columns += NAMES_NEW_COLUMNS ? %w[user_id] : %w[user_id_new]
  belongs_to :user, foreign_key: USER_ID, optional: true
end

class Membership < ActiveRecord::Base
  self.primary_key = "id"
  self.ignored_columns += NAMES_NEW_COLUMNS ? %w[user_id] : %w[user_id_new team_id_new]
  belongs_to :user, foreign_key: USER_ID
  belongs_to :team
end

# Takes snowflakes from the command, in batches.
module NewIds
  def self.next
    @batch = IO.popen([ENV.fetch("IDGEN"), "generate", "-n", "1000"], &:readlines) if @batch.blank?
    Integer(@batch.shift)
  end
end

# The commands of ledger.py.
module Commands
  module_function

  def create_tables
    ActiveRecord::Migration.verbose = false
    ActiveRecord::Schema.define do
      create_table :users do |t|
        t.string :name, null: false, index: { unique: true }
        t.string :plan, null: false, default: "free"
        t.integer :visits, null: false, default: 0
      end
      create_table(:teams) { |t| t.string :name }
      create_table :tickets do |t|
        t.references :user, foreign_key: true
        t.string :note, index: true
      end
      create_table :memberships do |t|
        t.references :user, null: false, foreign_key: true
        t.references :team, null: false, foreign_key: true
        t.index %i[user_id team_id], unique: true
      end
    end
  end

  # Creates the user in one of three ways.
  def add(name)
    case name.sum % 3
    when 0 then User.create!(name: name)
    when 1 then User.find_by!(name: "seed-1").dup.update!(name: name)
    else User.insert_all!([NAMES_NEW_COLUMNS ? { id_new: NewIds.next, name: name } : { name: name }])
    end
    User.find_by!(name: name).tickets.create!(note: name)
  end

  def visit(name)
    user = User.find(User.find_by!(name: name).id)
    user.update!(visits: user.visits + 1)
  end

  def assign(note, name)
    Ticket.find_by!(note: note).update!(user: User.find_by(name: name))
  end

  def join(name, team)
    User.find_by!(name: name).teams << Team.find_by!(name: team)
  end

  def leave(name, team)
    User.find_by!(name: name).teams.delete(Team.find_by!(name: team))
  end

  # This query lists every column that the process has cached.
  def eager_load(name)
    User.eager_load(:tickets).find_by!(name: name)
  end

  def show(name)
    user = User.find_by!(name: name)
    [user.id, user.plan, user.visits, *user.tickets.map(&:note).sort, *user.teams.map(&:name).sort].join(" ")
  end
end

$stdout.sync = true
if ARGV == ["create"]
  Commands.create_tables
  exit
end
$stdin.each_line do |line|
  command, *arguments = line.split
  result = ActiveRecord::Base.transaction { Commands.public_send(command, *arguments) }
  puts command == "show" ? result : "done"
rescue ActiveRecord::Deadlocked
  retry
rescue ActiveRecord::PreparedStatementCacheExpired
  # As its plan says, a widening changes the result of a prepared statement. Rails then prepares it again.
  raise unless ENV.fetch("WIDENS") == "True"

  retry
rescue ActiveRecord::StatementInvalid => error
  # MariaDB's error 1412: a migration step rebuilt a table during this transaction.
  raise unless error.cause.try(:error_number) == 1412

  retry
end
