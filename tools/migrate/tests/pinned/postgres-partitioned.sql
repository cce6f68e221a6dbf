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
DECLARE
    p bigint;
BEGIN
    IF TG_OP = 'UPDATE' AND OLD."id_new" IS NOT NULL THEN
        NEW."id_new" := OLD."id_new";
    END IF;
    IF NEW."id_new" IS NULL THEN
    BEGIN
        p := CASE WHEN NOT pg_try_advisory_lock(-5651329003679871816) THEN NULL
            WHEN setval('idgen_migrate."customers_position"', greatest(646565160136704, pg_sequence_last_value('idgen_migrate."customers_position"') + 1, ((date_part('epoch', clock_timestamp()) * 1000000)::bigint - (1577836800000000)) * 1000 / 1000000 * 4096)) IS NULL THEN NULL
            WHEN pg_advisory_unlock(-5651329003679871816) THEN currval('idgen_migrate."customers_position"') END;
    EXCEPTION WHEN OTHERS OR query_canceled THEN
        PERFORM pg_advisory_unlock(-5651329003679871816);
        RAISE;
    END;
    NEW."id_new" := CASE WHEN p IS NULL THEN idgen_migrate."customers_next"() ELSE 4186112 + (p / 4096) * 4194304 + (p % 4096) * 1 END;
    END IF;
    RETURN NEW;
END
$$;
CREATE FUNCTION idgen_migrate.customers_01() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    wins boolean;
BEGIN
    IF TG_OP = 'INSERT' THEN wins := (NEW."customer_id_new" IS NULL OR NEW."customer_id" IS NOT NULL) AND (NEW."customer_id" = (-1 - (pg_catalog.hashtextextended(NEW."customer_id_new"::text, 0) & 2147483647))::integer) IS NOT TRUE;
    ELSE wins := OLD."customer_id" IS DISTINCT FROM NEW."customer_id" OR (NEW."customer_id_new" IS NULL AND OLD."customer_id_new" IS NOT NULL);
    END IF;
    IF wins THEN
    IF NEW."customer_id" IS NULL THEN NEW."customer_id_new" := NULL; ELSE
        SELECT r."id_new" INTO NEW."customer_id_new" FROM "public"."customers" r WHERE r."id" = NEW."customer_id";
    END IF;
    ELSE
    IF NEW."customer_id_new" IS NULL THEN NEW."customer_id" := NULL; ELSE
        SELECT r."id" INTO NEW."customer_id" FROM "public"."customers" r WHERE r."id_new" = NEW."customer_id_new";
        IF NEW."customer_id" IS NULL THEN IF current_setting('transaction_isolation') <> 'read committed' THEN RAISE EXCEPTION 'idgen: the referenced row may have been written after this transaction began' USING ERRCODE = '40001', HINT = 'Retry the transaction.'; END IF;
    RAISE EXCEPTION USING ERRCODE = '23503', MESSAGE = 'idgen: orders.customer_id breaks its foreign key: no row has this id, or that row lacks its old or new id'; END IF;
    END IF;
    END IF;
    RETURN NEW;
END
$$;
CREATE FUNCTION idgen_migrate.customers_edited() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    INSERT INTO idgen_migrate."edited" (name, id) SELECT 'customers', OLD."id_new"::bigint WHERE OLD."id_new" < '662082723979984896'::text::bigint ON CONFLICT DO NOTHING;
    RETURN NEW;
END
$$;
CREATE FUNCTION idgen_migrate.customers_next() RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    p bigint;
BEGIN
    BEGIN
        p := CASE WHEN NOT pg_try_advisory_lock(-5651329003679871816) THEN NULL
            WHEN setval('idgen_migrate."customers_position"', greatest(646565160136704, pg_sequence_last_value('idgen_migrate."customers_position"') + 1, ((date_part('epoch', clock_timestamp()) * 1000000)::bigint - (1577836800000000)) * 1000 / 1000000 * 4096)) IS NULL THEN NULL
            WHEN pg_advisory_unlock(-5651329003679871816) THEN currval('idgen_migrate."customers_position"') END;
    EXCEPTION WHEN OTHERS OR query_canceled THEN
        PERFORM pg_advisory_unlock(-5651329003679871816);
        RAISE;
    END;
    IF p IS NULL THEN
        BEGIN
            PERFORM pg_advisory_xact_lock(-5651329003679871816);
            p := setval('idgen_migrate."customers_position"', greatest(646565160136704, pg_sequence_last_value('idgen_migrate."customers_position"') + 1, ((date_part('epoch', clock_timestamp()) * 1000000)::bigint - (1577836800000000)) * 1000 / 1000000 * 4096));
            -- Abort the subtransaction to release the lock. This does not undo setval.
            RAISE EXCEPTION USING ERRCODE = 'IDG01';
        EXCEPTION WHEN SQLSTATE 'IDG01' THEN
            NULL;
        END;
    END IF;
    RETURN 4186112 + (p / 4096) * 4194304 + (p % 4096) * 1;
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
CREATE SEQUENCE idgen_migrate.customers_position
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;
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
    MINVALUE -2147483648
    NO MAXVALUE
    CACHE 1
    CYCLE;
ALTER SEQUENCE public.customers_id_seq OWNED BY public.customers.id;
CREATE TABLE public.orders (
    number integer NOT NULL,
    customer_id integer NOT NULL,
    customer_id_new bigint
)
PARTITION BY RANGE (number);
CREATE TABLE public.orders_high (
    number integer NOT NULL,
    customer_id integer NOT NULL,
    customer_id_new bigint
);
CREATE TABLE public.orders_low (
    number integer NOT NULL,
    customer_id integer NOT NULL,
    customer_id_new bigint
);
ALTER TABLE ONLY public.orders ATTACH PARTITION public.orders_high DEFAULT;
ALTER TABLE ONLY public.orders ATTACH PARTITION public.orders_low FOR VALUES FROM (0) TO (20);
ALTER TABLE ONLY public.customers ALTER COLUMN id SET DEFAULT nextval('public.customers_id_seq'::regclass);
INSERT INTO idgen_migrate.audit VALUES
	('customers', 1, 1735689620058, 'operator, process 13784', 'planned', 'postgres://idgen@127.0.0.1:29284/pinned_partitioned'),
	('customers', 2, 1735689620303, 'operator, process 13791', 'under way to expanded', ''),
	('customers', 3, 1735689620333, 'operator, process 13791', 'planned -> expanded', '{"from":"planned","to":"expanded","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"columns","found":"no trigger or routine relies on the number of columns","open":true}],"steps":[{"title":"create the trigger functions","lock":"none","attempts":1,"millis":5,"held_up_millis":0,"held_up_in_all_millis":0},{"title":"add columns and triggers to customers","lock":"moment","attempts":1,"millis":5,"held_up_millis":5,"held_up_in_all_millis":5},{"title":"add columns and triggers to orders","lock":"moment","attempts":1,"millis":5,"held_up_millis":5,"held_up_in_all_millis":5},{"title":"create index customers_idgen_order","lock":"beside","attempts":1,"millis":1,"held_up_millis":0,"held_up_in_all_millis":0},{"title":"let public.customers_id_seq continue with negative numbers when it runs out","lock":"moment","attempts":1,"millis":1,"held_up_millis":1,"held_up_in_all_millis":1}],"longest_lock_millis":5,"held_up_in_all_millis":11,"report":null}'),
	('customers', 4, 1735689622520, 'operator, process 13791', 'expanded -> dual-write', '{"from":"expanded","to":"dual-write","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"instances","found":"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"fence","found":"apps may write new ids from 2025-01-01T00:00:22.299Z; it is now 2025-01-01T00:00:22.490Z","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}'),
	('customers', 5, 1735689622634, 'operator, process 13791', 'dual-write -> backfilling', '{"from":"dual-write","to":"backfilling","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"instances","found":"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}'),
	('customers', 6, 1735689622815, 'operator, process 13791', 'backfilling -> backfilled', '{"from":"backfilling","to":"backfilled","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"instances","found":"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"missing","found":"0 rows of customers lack id_new","open":true},{"name":"missing","found":"0 rows of orders lack customer_id_new","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}');
INSERT INTO idgen_migrate.ledger VALUES
	('customers', 0, 0, NULL, '["2024-01-03 00:00:00","3"]', 0, -9223372036854775808, 3, 517747507200000, 1735689622773, 3, 8181628314125819093, 3430),
	('customers', 1, 0, NULL, NULL, 0, -9223372036854775808, 3, 0, 1735689622804, 3, 0, 2260);
INSERT INTO idgen_migrate.state VALUES
	('customers', 'backfilled', 6, 0, NULL, 1735689620301, 1735689620331, '{"format":2,"engine":"format 2 needs a later idgen","plan":{"name":"customers","engine":"postgres","target":{"scheme":"snowflake","layout":"unused=1:tick=41:datacenter(node)=5:worker(node)=5:sequence=12","epoch_millis":1577836800000,"tick_nanos":1000000,"backfill_lane":1023,"trigger_lane":1022},"suffix":"_new","order":{"time":{"column":{"name":"created_at","sql_type":"timestamp without time zone","base":null,"kind":"time","nullable":true,"default":null},"believed":[1577836800000,1735689620299]}},"tables":[{"schema":"public","name":"customers","rows":3,"bytes":24576,"key":[{"name":"id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":"nextval(''public.customers_id_seq''::regclass)"}],"rewritten":false,"touched":[]},{"schema":"public","name":"orders","rows":3,"bytes":81920,"key":[{"name":"number","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null}],"rewritten":false,"touched":[]}],"carriers":[{"table":0,"column":{"name":"id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":"nextval(''public.customers_id_seq''::regclass)"},"new":"id_new"},{"table":1,"column":{"name":"customer_id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null},"new":"customer_id_new"}],"indexes":[{"table":0,"name":"customers_pkey","columns":["id"],"primary":true,"unique":true,"constraint":true},{"table":1,"name":"orders_by_customer","columns":["customer_id"],"primary":false,"unique":false,"constraint":false}],"references":[{"table":1,"name":"orders_customer","columns":["customer_id"],"to":0,"to_columns":["id"],"clauses":" ON DELETE CASCADE","cleared":[]}],"findings":[],"fence":157852822299,"keep_key":false,"definitions":[],"fingerprint":{"column created_at of public.customers":"timestamp without time zone","column customer_id of public.orders":"integer NOT NULL","column id of public.customers":"integer NOT NULL DEFAULT nextval(''public.customers_id_seq''::regclass)","column name of public.customers":"character varying(20) NOT NULL","column number of public.orders":"integer NOT NULL","index customers_pkey of public.customers":"unique (id)","index orders_by_customer of public.orders":"(customer_id)","index orders_pkey of public.orders":"unique (number)","property narrow-sequence":"[\"public.customers_id_seq\",1,2147483647]","property partitioned 1":"{16619,16627}","property whole-definitions":"","property wraps":"","reference orders_customer of public.orders":"(customer_id) to public.customers (id) ON DELETE CASCADE"}}}');
INSERT INTO public.customers VALUES
	(1, 'a', '2024-01-01 00:00:00', 529448671645790208),
	(2, 'b', '2024-01-02 00:00:00', 529811059511390208),
	(3, 'c', '2024-01-03 00:00:00', 530173447376990208);
INSERT INTO public.orders_high VALUES
	(20, 2, 529811059511390208),
	(30, 2, 529811059511390208);
INSERT INTO public.orders_low VALUES
	(10, 1, 529448671645790208);
SELECT pg_catalog.setval('idgen_migrate.customers_position', 0, false);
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
ALTER TABLE ONLY public.orders_high
    ADD CONSTRAINT orders_high_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.orders_low
    ADD CONSTRAINT orders_low_pkey PRIMARY KEY (number);
CREATE INDEX customers_idgen_order ON public.customers USING btree (created_at, id);
CREATE INDEX orders_by_customer ON ONLY public.orders USING btree (customer_id);
CREATE INDEX orders_high_customer_id_idx ON public.orders_high USING btree (customer_id);
CREATE INDEX orders_low_customer_id_idx ON public.orders_low USING btree (customer_id);
ALTER INDEX public.orders_by_customer ATTACH PARTITION public.orders_high_customer_id_idx;
ALTER INDEX public.orders_pkey ATTACH PARTITION public.orders_high_pkey;
ALTER INDEX public.orders_by_customer ATTACH PARTITION public.orders_low_customer_id_idx;
ALTER INDEX public.orders_pkey ATTACH PARTITION public.orders_low_pkey;
CREATE TRIGGER zz_idgen_customers_00_edited AFTER UPDATE ON public.customers FOR EACH ROW WHEN (((old.id_new IS NOT NULL) AND ((old.created_at IS DISTINCT FROM new.created_at) OR (old.id IS DISTINCT FROM new.id)))) EXECUTE FUNCTION idgen_migrate.customers_edited();
CREATE TRIGGER zz_idgen_customers_00_insert BEFORE INSERT ON public.customers FOR EACH ROW WHEN ((new.id_new IS NULL)) EXECUTE FUNCTION idgen_migrate.customers_00();
CREATE TRIGGER zz_idgen_customers_00_update BEFORE UPDATE ON public.customers FOR EACH ROW WHEN ((((old.id_new IS NULL) AND (new.id_new IS NULL) AND ((old.created_at IS DISTINCT FROM new.created_at) OR (old.id IS DISTINCT FROM new.id))) OR ((old.id_new IS NOT NULL) AND (old.id_new IS DISTINCT FROM new.id_new)))) EXECUTE FUNCTION idgen_migrate.customers_00();
CREATE TRIGGER zz_idgen_customers_01_insert BEFORE INSERT ON public.orders FOR EACH ROW EXECUTE FUNCTION idgen_migrate.customers_01();
CREATE TRIGGER zz_idgen_customers_01_update BEFORE UPDATE ON public.orders FOR EACH ROW WHEN (((old.customer_id IS DISTINCT FROM new.customer_id) OR ((old.customer_id_new IS DISTINCT FROM new.customer_id_new) AND ((old.customer_id_new IS NOT NULL) OR (old.customer_id IS NULL))))) EXECUTE FUNCTION idgen_migrate.customers_01();
ALTER TABLE public.orders
    ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES public.customers(id) ON DELETE CASCADE;
