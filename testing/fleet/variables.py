"""The settings of MariaDB and PostgreSQL, and databases on a server whose defaults a test changes.

idgen connects as the user `app`. The test's own sessions keep the server's original settings.
"""

import re
import subprocess
from abc import ABC, abstractmethod
from itertools import count
from typing import ClassVar, NamedTuple

from lenders import output_of
from servers import PASSWORD, MariaDb, Postgres
from shops import password_option

NAMES = (f"shop{number:04}" for number in count())

# Patterns for the variables that are not tried, each with its reason.
Exclusions = dict[str, str]
OF_LANGUAGES: Exclusions = {
    ".*(character_set|collation|encoding).*|lc_.*": "character sets and locales are not covered"
}


class Setting(NamedTuple):
    name: str
    value: str

    def __str__(self) -> str:
        return f"{self.name}={self.value}"


class Server(ABC):
    counted_key: str
    # What a migration must be told about a column of the type `timestamp`.
    zone_flags: tuple[str, ...] = ()
    excluded: ClassVar[Exclusions]
    # Limits, and other settings that the server lists neither as boolean nor as enumerated.
    further: ClassVar[list[Setting]]

    def __init__(self) -> None:
        self.password = password_option()

    def settings(self) -> list[Setting]:
        """Every value that differs from the present one."""
        excluded = re.compile("|".join(self.excluded | OF_LANGUAGES))
        return [setting for setting in self.listed() if not excluded.fullmatch(setting.name)] + self.further

    @abstractmethod
    def listed(self) -> list[Setting]: ...

    @abstractmethod
    def change_defaults(self, settings: list[Setting]) -> None:
        """Applies these settings to new sessions, and undoes the previous ones."""

    @abstractmethod
    def create(self, database: str) -> str:
        """Creates a database, and returns its address."""

    @abstractmethod
    def client(self, database: str, statements: str) -> list[str]: ...

    @abstractmethod
    def schema(self, database: str) -> str: ...


class Database:
    """Each call uses a new connection."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.name = next(NAMES)
        self.address = server.create(self.name)
        self.counted_key = server.counted_key

    def ask(self, statements: str) -> str:
        return output_of(*self.server.client(self.name, statements)).strip()

    def succeeds(self, statements: str) -> bool:
        command = self.server.client(self.name, statements)
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def schema(self) -> str:
        return self.server.schema(self.name).replace(self.name, "shop")


class MariaDbServer(Server):
    counted_key = "int AUTO_INCREMENT PRIMARY KEY"
    excluded: ClassVar[Exclusions] = {
        "sql_log_bin|tcp_nodelay": "they have no global value",
        "wsrep_.*": "they need a Galera cluster",
    }
    further: ClassVar[list[Setting]] = [
        Setting("sql_select_limit", "0"),
        Setting("sql_select_limit", "1"),
        Setting("max_join_size", "1"),
        Setting("group_concat_max_len", "4"),
        Setting("max_sort_length", "64"),
        Setting("max_recursive_iterations", "1"),
        Setting("max_error_count", "0"),
        Setting("div_precision_increment", "0"),
        Setting("wait_timeout", "2"),
        Setting("lock_wait_timeout", "0"),
        Setting("innodb_lock_wait_timeout", "0"),
        Setting("time_zone", "'-05:00'"),
        Setting("default_storage_engine", "Aria"),
        Setting("default_storage_engine", "MyISAM"),
        Setting("default_tmp_storage_engine", "MEMORY"),
        Setting("innodb_default_row_format", "compact"),
    ]

    def __init__(self) -> None:
        super().__init__()
        self.server = MariaDb("mariadb", "--innodb-flush-log-at-trx-commit=1", "--log-bin-trust-function-creators")
        self.server.ask(f"CREATE USER app IDENTIFIED BY '{PASSWORD}'")
        self.originals = dict(line.split("\t") for line in f"{self.server.ask('SHOW GLOBAL VARIABLES')} ".split("\n"))
        self.changed: list[str] = []

    def listed(self) -> list[Setting]:
        query = (
            "SELECT lower(variable_name), global_value, enum_value_list FROM information_schema.system_variables "
            "WHERE variable_scope = 'SESSION' AND read_only = 'NO' "
            "AND (variable_type IN ('BOOLEAN', 'ENUM') OR variable_name = 'SQL_MODE') ORDER BY 1"
        )
        settings = []
        for line in self.server.ask(query).splitlines():
            name, present, values = line.split("\t")
            settings += [Setting(name, f"'{value}'") for value in values.split(",") if value not in present.split(",")]
        return settings

    def change_defaults(self, settings: list[Setting]) -> None:
        modes = [self.originals["sql_mode"], *(value.strip("'") for name, value in settings if name == "sql_mode")]
        wanted = [*settings, Setting("sql_mode", f"'{','.join(modes)}'")]

        statements = [f"SET GLOBAL {self.original(name)}" for name in self.changed]
        statements += [f"SET GLOBAL {setting}" for setting in wanted]
        self.ask("; ".join(statements))
        self.changed = [setting.name for setting in wanted]

    def original(self, name: str) -> str:
        value = self.originals[name]
        return f"{name} = {value if re.fullmatch('[0-9.]+', value) else repr(value) if value else 'DEFAULT'}"

    def ask(self, statements: str) -> str:
        return output_of(*self.client("mysql", statements))

    def create(self, database: str) -> str:
        self.ask(f"CREATE DATABASE {database}; GRANT ALL ON {database}.* TO app")
        return f"mysql://app@127.0.0.1:{self.server.port}/{database}?ssl-mode=DISABLED&{self.password}"

    def client(self, database: str, statements: str) -> list[str]:
        own = [name for name in self.changed if name != "innodb_default_row_format"]
        fixes = "".join(f"SET {self.original(name)}; " for name in reversed(own))
        return [*self.server.client, f"{fixes}USE {database}; {statements}"]

    def schema(self, database: str) -> str:
        tables = output_of(*self.client(database, "SHOW TABLES")).split()
        shown = "".join(f"SHOW CREATE TABLE {table}; " for table in tables)
        triggers = "SELECT trigger_name FROM information_schema.triggers WHERE trigger_schema = DATABASE() ORDER BY 1"
        return re.sub(r" AUTO_INCREMENT=\d+", "", output_of(*self.client(database, shown + triggers)))


class PostgresServer(Server):
    counted_key = "serial PRIMARY KEY"
    zone_flags = ("--zone", "UTC")
    excluded: ClassVar[Exclusions] = {
        "exit_on_error": "it ends the connection at the first error, such as that of a missing table",
        "jit": "it stays off; with a planner method disabled, compiling each query would take seconds",
        "transaction_isolation": "each transaction takes it from default_transaction_isolation",
        "transaction_read_only": "each transaction takes it from default_transaction_read_only",
        "transaction_deferrable": "each transaction takes it from default_transaction_deferrable",
    }
    further: ClassVar[list[Setting]] = [
        Setting("lock_timeout", "1"),
        Setting("idle_session_timeout", "2000"),
        Setting("idle_in_transaction_session_timeout", "1"),
        Setting("extra_float_digits", "-15"),
        Setting("work_mem", "64"),
        Setting("timezone", "Asia/Kathmandu"),
        Setting("datestyle", "SQL, DMY"),
    ]

    def __init__(self) -> None:
        super().__init__()
        self.server = Postgres("postgres")
        self.server.set("jit", "off")

    def listed(self) -> list[Setting]:
        query = (
            "SELECT name, value FROM pg_settings, unnest(coalesce(enumvals, '{on,off}')) AS value "
            "WHERE vartype IN ('bool', 'enum') AND context IN ('user', 'superuser') AND value <> setting ORDER BY 1"
        )
        return [Setting(*line.split("|")) for line in self.server.ask(query).splitlines()]

    def change_defaults(self, settings: list[Setting]) -> None:
        changes = "".join(f"ALTER ROLE app SET {name} = '{value}';" for name, value in settings)
        self.server.ask(f"ALTER ROLE app RESET ALL; {changes}")

    def create(self, database: str) -> str:
        self.server.ask(f"CREATE DATABASE {database} OWNER app")
        return f"postgres://app@127.0.0.1:{self.server.port}/{database}?sslmode=disable&{self.password}"

    def login(self, database: str) -> list[str]:
        return ["-h", str(self.server.folder), "-p", str(self.server.port), "-U", "admin", database]

    def client(self, database: str, statements: str) -> list[str]:
        # Only a login applies a role's settings, and SET ROLE does not.
        return ["psql", "-XAtq", *self.login(database), "-c", f"SET ROLE app; {statements}"]

    def schema(self, database: str) -> str:
        dump = output_of("pg_dump", "--schema-only", *self.login(database))
        return re.sub(r"(?m)^\\(un)?restrict .*", "", dump)
