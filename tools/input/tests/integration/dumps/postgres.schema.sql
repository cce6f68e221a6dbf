CREATE TABLE orders (id bigint, note text, load integer);
CREATE TABLE audit (what text);
INSERT INTO orders VALUES (1763493252823306241,'plain',1),(1763493252823306242,'it''s; (odd)',2),(1763493252823306243,NULL,3),(1763493252823306244,'5% off > cost',4),(1763493252823306245,'END; -- no',5),(1763493252823306246,'last',6);
INSERT INTO audit VALUES ('INSERT INTO orders VALUES (1)');
CREATE FUNCTION days(begin date, finish date) RETURNS integer LANGUAGE sql AS 'SELECT finish - begin';
CREATE FUNCTION span(begin date, finish date) RETURNS integer LANGUAGE sql RETURN finish - begin;
CREATE PROCEDURE seed() LANGUAGE sql BEGIN ATOMIC INSERT INTO orders VALUES (1, 'seed', 0); INSERT INTO orders VALUES (2, 'seed', 0); END;
CREATE FUNCTION copy_order() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO orders VALUES (3, 'copy', 0);
  RETURN NEW;
END $$;
CREATE TRIGGER copying AFTER INSERT OR UPDATE ON audit FOR EACH ROW EXECUTE FUNCTION copy_order();
CREATE VIEW loads AS SELECT note, load, 1 AS copy FROM orders;
CREATE RULE adding AS ON INSERT TO loads DO INSTEAD (INSERT INTO orders VALUES (4, NEW.note, 0); INSERT INTO orders VALUES (5, NEW.note, 0));
COMMENT ON TABLE orders IS 'Fill it with INSERT INTO orders VALUES (6)';
GRANT SELECT, INSERT ON orders TO PUBLIC;
