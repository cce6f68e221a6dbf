-- A shop with PL/pgSQL functions. A widening breaks those whose names begin with bad.
CREATE TABLE orders (id serial PRIMARY KEY, cents bigint);
INSERT INTO orders (cents) VALUES (500), (700);
CREATE TYPE receipt AS (number int, cents bigint);
CREATE FUNCTION good_total(wanted orders.cents%TYPE) RETURNS bigint LANGUAGE plpgsql AS
$$ DECLARE o orders%ROWTYPE; BEGIN SELECT * INTO o FROM orders WHERE cents = wanted; RETURN o.cents; END $$;
CREATE FUNCTION good_count() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM orders); END $$;
CREATE FUNCTION bad_place() RETURNS void LANGUAGE plpgsql AS
$$ DECLARE made integer; BEGIN INSERT INTO orders DEFAULT VALUES RETURNING id INTO made; END $$;
CREATE FUNCTION bad_receipts() RETURNS SETOF receipt LANGUAGE plpgsql AS
$$ BEGIN RETURN QUERY SELECT id, cents FROM orders; END $$;
CREATE FUNCTION bad_last(OUT n int, OUT c bigint) LANGUAGE plpgsql AS
$$ BEGIN SELECT max(id), max(cents) INTO n, c FROM orders; END $$;
CREATE PROCEDURE bad_report() LANGUAGE plpgsql AS
$$ DECLARE a bigint; b bigint; BEGIN FOR a, b IN SELECT * FROM orders LOOP RAISE NOTICE '%', b; END LOOP; END $$;
