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
            WHEN setval('idgen_migrate."customers_position"', greatest(646565119397888, pg_sequence_last_value('idgen_migrate."customers_position"') + 1, ((date_part('epoch', clock_timestamp()) * 1000000)::bigint - (1577836800000000)) * 1000 / 1000000 * 4096)) IS NULL THEN NULL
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
    IF TG_OP = 'INSERT' THEN wins := (NEW."about_id_new" IS NULL OR NEW."about_id" IS NOT NULL);
    ELSE wins := (OLD."about_id" IS DISTINCT FROM NEW."about_id" OR OLD."about" IS DISTINCT FROM NEW."about" AND NOT (OLD."about_id_new" IS DISTINCT FROM NEW."about_id_new")) OR (NEW."about_id_new" IS NULL AND OLD."about_id_new" IS NOT NULL);
    END IF;
    IF wins THEN
    IF NEW."about_id" IS NULL THEN NEW."about_id_new" := NULL; ELSIF (NEW."about" IS NULL OR NEW."about" NOT IN ('customer') OR NEW."about_id" IS NOT NULL AND NEW."about_id" = 0) THEN NEW."about_id_new" := NEW."about_id"; ELSE
        SELECT r."id_new" INTO NEW."about_id_new" FROM "public"."customers" r WHERE r."id" = NEW."about_id";
    END IF;
    ELSE
    IF NEW."about_id_new" IS NULL THEN NEW."about_id" := NULL; ELSIF (NEW."about" IS NULL OR NEW."about" NOT IN ('customer') OR NEW."about_id_new" IS NOT NULL AND NEW."about_id_new" = 0) THEN NEW."about_id" := NEW."about_id_new"; ELSE
        SELECT r."id" INTO NEW."about_id" FROM "public"."customers" r WHERE r."id_new" = NEW."about_id_new";
        IF NEW."about_id" IS NULL THEN IF current_setting('transaction_isolation') <> 'read committed' THEN RAISE EXCEPTION 'idgen: the referenced row may have been written after this transaction began' USING ERRCODE = '40001', HINT = 'Retry the transaction.'; END IF;
    RAISE EXCEPTION USING ERRCODE = '23503', MESSAGE = 'idgen: notes.about_id breaks its foreign key: no row has this id, or that row lacks its old or new id'; END IF;
    END IF;
    END IF;
    RETURN NEW;
END
$$;
CREATE FUNCTION idgen_migrate.customers_01_settle() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    PERFORM set_config('idgen_migrate.settling', pg_trigger_depth()::text, true);
    UPDATE "public"."notes" AS t SET "about_id_new" = r."id_new" FROM "public"."customers" AS r
        WHERE t."number" = NEW."number" AND t."about_id_new" IS NULL AND r."id" = t."about_id" AND r."id_new" IS NOT NULL;
    PERFORM set_config('idgen_migrate.settling', pg_trigger_depth()::text, true);
    UPDATE "public"."notes" AS t SET "about_id" = r."id" FROM "public"."customers" AS r
        WHERE t."number" = NEW."number" AND t."about_id" IS NULL AND r."id_new" = t."about_id_new";
    PERFORM set_config('idgen_migrate.settling', '', true);
    RETURN NEW;
END
$$;
CREATE FUNCTION idgen_migrate.customers_02() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    wins boolean;
BEGIN
    IF TG_OP = 'INSERT' THEN wins := (NEW."customer_id_new" IS NULL OR NEW."customer_id" IS NOT NULL);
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
    INSERT INTO idgen_migrate."edited" (name, id) SELECT 'customers', OLD."id_new"::bigint WHERE OLD."id_new" < '662082682263437312'::text::bigint ON CONFLICT DO NOTHING;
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
            WHEN setval('idgen_migrate."customers_position"', greatest(646565119397888, pg_sequence_last_value('idgen_migrate."customers_position"') + 1, ((date_part('epoch', clock_timestamp()) * 1000000)::bigint - (1577836800000000)) * 1000 / 1000000 * 4096)) IS NULL THEN NULL
            WHEN pg_advisory_unlock(-5651329003679871816) THEN currval('idgen_migrate."customers_position"') END;
    EXCEPTION WHEN OTHERS OR query_canceled THEN
        PERFORM pg_advisory_unlock(-5651329003679871816);
        RAISE;
    END;
    IF p IS NULL THEN
        BEGIN
            PERFORM pg_advisory_xact_lock(-5651329003679871816);
            p := setval('idgen_migrate."customers_position"', greatest(646565119397888, pg_sequence_last_value('idgen_migrate."customers_position"') + 1, ((date_part('epoch', clock_timestamp()) * 1000000)::bigint - (1577836800000000)) * 1000 / 1000000 * 4096));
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
CREATE TABLE public.notes (
    number integer NOT NULL,
    about character varying(20),
    about_id integer,
    about_id_new bigint
);
CREATE TABLE public.orders (
    number integer NOT NULL,
    customer_id integer NOT NULL,
    customer_id_new bigint
);
ALTER TABLE ONLY public.customers ALTER COLUMN id SET DEFAULT nextval('public.customers_id_seq'::regclass);
INSERT INTO idgen_migrate.audit VALUES
	('customers', 1, 1735689610103, 'operator, process 13614', 'planned', 'postgres://idgen@127.0.0.1:29284/pinned_declared'),
	('customers', 2, 1735689610359, 'operator, process 13621', 'under way to expanded', ''),
	('customers', 3, 1735689610395, 'operator, process 13621', 'planned -> expanded', '{"from":"planned","to":"expanded","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"columns","found":"no trigger or routine relies on the number of columns","open":true}],"steps":[{"title":"create the trigger functions","lock":"none","attempts":1,"millis":6,"held_up_millis":0,"held_up_in_all_millis":0},{"title":"add columns and triggers to customers","lock":"moment","attempts":1,"millis":5,"held_up_millis":5,"held_up_in_all_millis":5},{"title":"add columns and triggers to notes","lock":"moment","attempts":1,"millis":5,"held_up_millis":5,"held_up_in_all_millis":5},{"title":"add columns and triggers to orders","lock":"moment","attempts":1,"millis":3,"held_up_millis":3,"held_up_in_all_millis":3},{"title":"create index customers_idgen_order","lock":"beside","attempts":1,"millis":1,"held_up_millis":0,"held_up_in_all_millis":0},{"title":"let public.customers_id_seq continue with negative numbers when it runs out","lock":"moment","attempts":1,"millis":1,"held_up_millis":1,"held_up_in_all_millis":1}],"longest_lock_millis":5,"held_up_in_all_millis":14,"report":null}'),
	('customers', 4, 1735689612516, 'operator, process 13621', 'expanded -> dual-write', '{"from":"expanded","to":"dual-write","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"instances","found":"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"fence","found":"apps may write new ids from 2025-01-01T00:00:12.353Z; it is now 2025-01-01T00:00:12.487Z","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}'),
	('customers', 5, 1735689612637, 'operator, process 13621', 'dual-write -> backfilling', '{"from":"dual-write","to":"backfilling","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"instances","found":"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}'),
	('customers', 6, 1735689612851, 'operator, process 13621', 'backfilling -> backfilled', '{"from":"backfilling","to":"backfilled","checks":[{"name":"schema","found":"the schema matches the plan","open":true},{"name":"instances","found":"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name","open":true},{"name":"on-update","found":"the backfill fires no trigger that was not accepted","open":true},{"name":"missing","found":"0 rows of customers lack id_new","open":true},{"name":"missing","found":"0 rows of notes lack about_id_new","open":true},{"name":"missing","found":"0 rows of orders lack customer_id_new","open":true}],"steps":[],"longest_lock_millis":0,"held_up_in_all_millis":0,"report":null}');
INSERT INTO idgen_migrate.ledger VALUES
	('customers', 0, 0, NULL, '["2024-01-03 00:00:00","3"]', 0, -9223372036854775808, 3, 517747507200000, 1735689612775, 3, 8181628314125819093, 4801),
	('customers', 1, 0, NULL, NULL, 0, -9223372036854775808, 2, 0, 1735689612811, 2, 0, 2748),
	('customers', 2, 0, NULL, NULL, 0, -9223372036854775808, 3, 0, 1735689612841, 3, 0, 1675);
INSERT INTO idgen_migrate.state VALUES
	('customers', 'backfilled', 6, 0, NULL, 1735689610357, 1735689610393, '{"format":2,"engine":"format 2 needs a later idgen","plan":{"name":"customers","engine":"postgres","target":{"scheme":"snowflake","layout":"unused=1:tick=41:datacenter(node)=5:worker(node)=5:sequence=12","epoch_millis":1577836800000,"tick_nanos":1000000,"backfill_lane":1023,"trigger_lane":1022},"suffix":"_new","order":{"time":{"column":{"name":"created_at","sql_type":"timestamp without time zone","base":null,"kind":"time","nullable":true,"default":null},"believed":[1577836800000,1735689610353]}},"tables":[{"schema":"public","name":"customers","rows":3,"bytes":24576,"key":[{"name":"id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":"nextval(''public.customers_id_seq''::regclass)"}],"rewritten":false,"touched":[]},{"schema":"public","name":"notes","rows":2,"bytes":24576,"key":[{"name":"number","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null}],"rewritten":false,"touched":[]},{"schema":"public","name":"orders","rows":3,"bytes":40960,"key":[{"name":"number","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null}],"rewritten":false,"touched":[]}],"carriers":[{"table":0,"column":{"name":"id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":"nextval(''public.customers_id_seq''::regclass)"},"new":"id_new"},{"table":1,"column":{"name":"about_id","sql_type":"integer","base":null,"kind":"integer","nullable":true,"default":null},"new":"about_id_new"},{"table":2,"column":{"name":"customer_id","sql_type":"integer","base":null,"kind":"integer","nullable":false,"default":null},"new":"customer_id_new"}],"indexes":[{"table":0,"name":"customers_pkey","columns":["id"],"primary":true,"unique":true,"constraint":true},{"table":2,"name":"orders_by_customer","columns":["customer_id"],"primary":false,"unique":false,"constraint":false}],"references":[{"table":2,"name":"orders_customer","columns":["customer_id"],"to":0,"to_columns":["id"],"clauses":" ON DELETE CASCADE","cleared":[]}],"findings":[{"risk":"care","what":"notes.about_id is a declared reference: from the phase constrained until the old ids are dropped, triggers refuse a reference to a missing row, so write the row of customers first","name":""}],"fence":157852812353,"keep_key":false,"definitions":[],"fingerprint":{"column about of public.notes":"character varying(20)","column about_id of public.notes":"integer","column created_at of public.customers":"timestamp without time zone","column customer_id of public.orders":"integer NOT NULL","column id of public.customers":"integer NOT NULL DEFAULT nextval(''public.customers_id_seq''::regclass)","column name of public.customers":"character varying(20) NOT NULL","column number of public.notes":"integer NOT NULL","column number of public.orders":"integer NOT NULL","index customers_pkey of public.customers":"unique (id)","index notes_pkey of public.notes":"unique (number)","index orders_by_customer of public.orders":"(customer_id)","index orders_pkey of public.orders":"unique (number)","property declared 1 about_id":"{\"when\":[{\"name\":\"about\",\"sql_type\":\"character varying(20)\",\"base\":null,\"kind\":\"text\",\"nullable\":true,\"default\":null},[\"customer\"]],\"zero\":true}","property narrow-sequence":"[\"public.customers_id_seq\",1,2147483647]","property whole-definitions":"","property wraps":"","reference orders_customer of public.orders":"(customer_id) to public.customers (id) ON DELETE CASCADE"}}}');
INSERT INTO public.customers VALUES
	(1, 'a', '2024-01-01 00:00:00', 529448671645790208),
	(2, 'b', '2024-01-02 00:00:00', 529811059511390208),
	(3, 'c', '2024-01-03 00:00:00', 530173447376990208);
INSERT INTO public.notes VALUES
	(1, 'customer', 3, 530173447376990208),
	(2, 'order', 10, 10);
INSERT INTO public.orders VALUES
	(10, 1, 529448671645790208),
	(20, 2, 529811059511390208),
	(30, 2, 529811059511390208);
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
ALTER TABLE ONLY public.notes
    ADD CONSTRAINT notes_pkey PRIMARY KEY (number);
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (number);
CREATE INDEX customers_idgen_order ON public.customers USING btree (created_at, id);
CREATE INDEX orders_by_customer ON public.orders USING btree (customer_id);
CREATE CONSTRAINT TRIGGER "00_idgen_customers_01" AFTER INSERT OR UPDATE ON public.notes DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (((new.about_id IS NOT NULL) AND (new.about_id_new IS NULL))) EXECUTE FUNCTION idgen_migrate.customers_01_settle();
CREATE TRIGGER zz_idgen_customers_00_edited AFTER UPDATE ON public.customers FOR EACH ROW WHEN (((old.id_new IS NOT NULL) AND ((old.created_at IS DISTINCT FROM new.created_at) OR (old.id IS DISTINCT FROM new.id)))) EXECUTE FUNCTION idgen_migrate.customers_edited();
CREATE TRIGGER zz_idgen_customers_00_insert BEFORE INSERT ON public.customers FOR EACH ROW WHEN ((new.id_new IS NULL)) EXECUTE FUNCTION idgen_migrate.customers_00();
CREATE TRIGGER zz_idgen_customers_00_update BEFORE UPDATE ON public.customers FOR EACH ROW WHEN ((((old.id_new IS NULL) AND (new.id_new IS NULL) AND ((old.created_at IS DISTINCT FROM new.created_at) OR (old.id IS DISTINCT FROM new.id))) OR ((old.id_new IS NOT NULL) AND (old.id_new IS DISTINCT FROM new.id_new)))) EXECUTE FUNCTION idgen_migrate.customers_00();
CREATE TRIGGER zz_idgen_customers_01_insert BEFORE INSERT ON public.notes FOR EACH ROW EXECUTE FUNCTION idgen_migrate.customers_01();
CREATE TRIGGER zz_idgen_customers_01_update BEFORE UPDATE ON public.notes FOR EACH ROW WHEN (((old.about_id IS DISTINCT FROM new.about_id) OR (((old.about)::text IS DISTINCT FROM (new.about)::text) AND (NOT (old.about_id_new IS DISTINCT FROM new.about_id_new))) OR ((old.about_id_new IS DISTINCT FROM new.about_id_new) AND ((old.about_id_new IS NOT NULL) OR (old.about_id IS NULL))))) EXECUTE FUNCTION idgen_migrate.customers_01();
CREATE TRIGGER zz_idgen_customers_02_insert BEFORE INSERT ON public.orders FOR EACH ROW EXECUTE FUNCTION idgen_migrate.customers_02();
CREATE TRIGGER zz_idgen_customers_02_update BEFORE UPDATE ON public.orders FOR EACH ROW WHEN (((old.customer_id IS DISTINCT FROM new.customer_id) OR ((old.customer_id_new IS DISTINCT FROM new.customer_id_new) AND ((old.customer_id_new IS NOT NULL) OR (old.customer_id IS NULL))))) EXECUTE FUNCTION idgen_migrate.customers_02();
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES public.customers(id) ON DELETE CASCADE;
