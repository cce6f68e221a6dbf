CREATE TABLE audit (what text, begin date);
CREATE TABLE orders (id bigint, note text, amount integer);
INSERT INTO orders VALUES (1763493252823306241,'plain',1),(1763493252823306242,'it''s; (odd)',2),(1763493252823306243,NULL,3),(1763493252823306244,'5% off > cost',4),(1763493252823306245,'END; -- no',5),(1763493252823306246,'last',6);
INSERT INTO audit VALUES ('INSERT INTO orders VALUES (1)', NULL);
CREATE TRIGGER copying AFTER UPDATE OF begin ON audit BEGIN
  SELECT CASE WHEN NEW.begin IS NULL THEN 1
  END;
  INSERT INTO orders VALUES (3, 'copy', 0);
END;
CREATE VIEW notes AS SELECT replace(note, 'a', 'b') FROM orders;
