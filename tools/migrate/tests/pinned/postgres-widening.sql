SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA idgen_migrate;
CREATE FUNCTION idgen_migrate.customers_00() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    NEW."id_new" := NEW."id";
    RETURN NEW;
END
$$;
CREATE FUNCTION idgen_migrate.customers_01() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    NEW."customer_id_new" := NEW."customer_id";
    RETURN NEW;
END
$$;
CREATE TABLE idgen_migrate.audit (
    name character varying(120) NOT NULL,
    entry bigint NOT NULL,
    at_millis bigint NOT NULL,
    who character varying(200) NOT NULL,
    event character varying(200) NOT NULL,
    detail text NOT NULL
);
CREATE TABLE idgen_migrate.edited (
    name character varying(120) NOT NULL,
    id character varying(40) NOT NULL
);
CREATE TABLE idgen_migrate.instance (
    name character varying(120) NOT NULL,
    instance character varying(120) NOT NULL,
    phase character varying(40) NOT NULL,
    seen_millis bigint NOT NULL,
    wall_millis bigint NOT NULL,
    compared bigint NOT NULL,
    mismatches bigint NOT NULL
);
CREATE TABLE idgen_migrate.ledger (
    name character varying(120) NOT NULL,
    pass bigint NOT NULL,
    chunk bigint NOT NULL,
    low text,
    high text,
    first_index bigint NOT NULL,
    carry bigint NOT NULL,
    rows_planned bigint NOT NULL,
    last_slot bigint NOT NULL,
    done bigint NOT NULL,
    filled bigint NOT NULL,
    digest bigint NOT NULL,
    micros bigint NOT NULL
);
CREATE TABLE idgen_migrate.state (
    name character varying(120) NOT NULL,
    phase character varying(40) NOT NULL,
    version bigint NOT NULL,
    paused bigint NOT NULL,
    under_way character varying(40),
    steps_began bigint NOT NULL,
    steps_ended bigint NOT NULL,
    plan text NOT NULL
);
CREATE TABLE public.customers (
    id integer NOT NULL,
    name character varying(20) NOT NULL,
    created_at timestamp without time zone,
    id_new bigint
);
CREATE SEQUENCE public.customers_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.customers_id_seq OWNED BY public.customers.id;
CREATE TABLE public.orders (
    number integer NOT NULL,
    customer_id integer NOT NULL,
    customer_id_new bigint
);
ALTER TABLE ONLY public.customers ALTER COLUMN id SET DEFAULT nextval('public.customers_id_seq'::regclass);
INSERT INTO idgen_migrate.audit VALUES
	('customers', 1, 1735689613352, 'operator, process 13643', 'planned', 'postgres://idgen@127.0.0.1:29284/pinned_widening'),
	('customers', 2, 1735689613554, 'operator, process 13650', 'under way to expanded', ''),
	('customers', 3, 1735689613570, 'operator, process 13650', 'planned -> expanded', '{"from":"planned","to":"expanded","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"columns","found":"no trigger or routine relies on the number of columns","open":true}],"steps":[{"title":"add columns and triggers to customers","lock":"moment","attempts":1,"millis":6,"held_up_millis":6,"held_up_in_all_millis":6},{"title":"add columns and triggers to orders","lock":"moment","attempts":1,"millis":3,"held_up_millis":3,"held_up_in_all_millis":3}],"longest_lock_millis":6,"held_up_in_all_millis":9,"report":null}'),
	('customers', 4, 1735689613670, 'operator, process 13650', 'expanded -> backfilling', '{"from":"expanded","to":"backfilling","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}'),
	('customers', 5, 1735689613817, 'operator, process 13650', 'backfilling -> backfilled', '{"from":"backfilling","to":"backfilled","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"missing","found":"0 rows of customers lack id_new","open":true},{"name":"missing","found":"0 rows of orders lack customer_id_new","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}');
INSERT INTO idgen_migrate.ledger VALUES
	('customers', 0, 0, NULL, NULL, 0, -9223372036854775808, 3, 0, 1735689613787, 3, 0, 1303),
	('customers', 1, 0, NULL, NULL, 0, -9223372036854775808, 3, 0, 1735689613810, 3, 0, 1415);
INSERT INTO idgen_migrate.state VALUES
	('customers', 'backfilled', 5, 0, NULL, 1735689613552, 1735689613569, '{"format":2,"engine":"format 2 needs a later idgen","plan":{"name":"customers","engine":"postgres","target":{"scheme":"bigint","layout":"unused=1:tick=41:node=10:sequence=12","epoch_millis":0,"tick_nanos":1000000000,"backfill_lane":1023,"trigger_lane":1022},"suffix":"_new","order":{"key":{"millis":0}},"tables":[{"schema":"public","name":"customers","rows":3,"bytes":24576,"key":[{"name":"id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":"nextval(''public.customers_id_seq''::regclass)"}],"rewritten":false,"touched":[]},{"schema":"public","name":"orders","rows":3,"bytes":40960,"key":[{"name":"number","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null}],"rewritten":false,"touched":[]}],"carriers":[{"table":0,"column":{"name":"id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":"nextval(''public.customers_id_seq''::regclass)"},"new":"id_new"},{"table":1,"column":{"name":"customer_id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null},"new":"customer_id_new"}],"indexes":[{"table":0,"name":"customers_pkey","columns":["id"],"primary":true,"unique":true,"constraint":true},{"table":1,"name":"orders_by_customer","columns":["customer_id"],"primary":false,"unique":false,"constraint":false}],"references":[{"table":1,"name":"orders_customer","columns":["customer_id"],"to":0,"to_columns":["id"],"clauses":" ON DELETE CASCADE","cleared":[]}],"findings":[],"fence":1735690614,"keep_key":false,"definitions":[],"fingerprint":{"column created_at of public.customers":"timestamp without time zone","column customer_id of public.orders":"integer NOT NULL","column id of public.customers":"integer NOT NULL DEFAULT nextval(''public.customers_id_seq''::regclass)","column name of public.customers":"character varying(20) NOT NULL","column number of public.orders":"integer NOT NULL","index customers_pkey of public.customers":"unique (id)","index orders_by_customer of public.orders":"(customer_id)","index orders_pkey of public.orders":"unique (number)","property whole-definitions":"","reference orders_customer of public.orders":"(customer_id) to public.customers (id) ON DELETE CASCADE"}}}');
INSERT INTO public.customers VALUES
	(1, 'a', '2024-01-01 00:00:00', 1),
	(2, 'b', '2024-01-02 00:00:00', 2),
	(3, 'c', '2024-01-03 00:00:00', 3);
INSERT INTO public.orders VALUES
	(10, 1, 1),
	(20, 2, 2),
	(30, 2, 2);
SELECT pg_catalog.setval('public.customers_id_seq', 3, true);
ALTER TABLE ONLY idgen_migrate.audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (name, entry);
ALTER TABLE ONLY idgen_migrate.edited
    ADD CONSTRAINT edited_pkey PRIMARY KEY (name, id);
ALTER TABLE ONLY idgen_migrate.instance
    ADD CONSTRAINT instance_pkey PRIMARY KEY (name, instance);
ALTER TABLE ONLY idgen_migrate.ledger
    ADD CONSTRAINT ledger_pkey PRIMARY KEY (name, pass, chunk);
ALTER TABLE ONLY idgen_migrate.state
    ADD CONSTRAINT state_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.customers
    ADD CONSTRAINT customers_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (number);
CREATE INDEX orders_by_customer ON public.orders USING btree (customer_id);
CREATE TRIGGER zz_idgen_customers_00_insert BEFORE INSERT OR UPDATE ON public.customers FOR EACH ROW WHEN ((new.id_new IS DISTINCT FROM new.id)) EXECUTE FUNCTION idgen_migrate.customers_00();
ALTER TABLE public.customers ENABLE ALWAYS TRIGGER zz_idgen_customers_00_insert;
CREATE TRIGGER zz_idgen_customers_01_insert BEFORE INSERT OR UPDATE ON public.orders FOR EACH ROW WHEN ((new.customer_id_new IS DISTINCT FROM new.customer_id)) EXECUTE FUNCTION idgen_migrate.customers_01();
ALTER TABLE public.orders ENABLE ALWAYS TRIGGER zz_idgen_customers_01_insert;
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES public.customers(id) ON DELETE CASCADE;
