--
-- PostgreSQL database dump
--

\restrict NhrccoqYPbjhaZUFeNrQquSev507jvjftxSqpQNs3gT2eGnNT7W2Ezjzimmc4QY

-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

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

--
-- Name: copy_order(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.copy_order() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
  INSERT INTO orders VALUES (3, 'copy', 0);
  RETURN NEW;
END $$;


--
-- Name: days(date, date); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.days(begin date, finish date) RETURNS integer
    LANGUAGE sql
    AS $$SELECT finish - begin$$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: orders; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.orders (
    id bigint,
    note text,
    load integer
);


--
-- Name: TABLE orders; Type: COMMENT; Schema: public; Owner: -
--

COMMENT ON TABLE public.orders IS 'Fill it with INSERT INTO orders VALUES (6)';


--
-- Name: seed(); Type: PROCEDURE; Schema: public; Owner: -
--

CREATE PROCEDURE public.seed()
    LANGUAGE sql
    BEGIN ATOMIC
 INSERT INTO public.orders (id, note, load)
   VALUES (1, 'seed'::text, 0);
 INSERT INTO public.orders (id, note, load)
   VALUES (2, 'seed'::text, 0);
END;


--
-- Name: span(date, date); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.span(begin date, finish date) RETURNS integer
    LANGUAGE sql
    RETURN (finish - begin);


--
-- Name: audit; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.audit (
    what text
);


--
-- Name: loads; Type: VIEW; Schema: public; Owner: -
--

CREATE VIEW public.loads AS
 SELECT orders.note,
    orders.load,
    1 AS copy
   FROM public.orders;


--
-- Data for Name: audit; Type: TABLE DATA; Schema: public; Owner: -
--

COPY public.audit (what) FROM stdin;
INSERT INTO orders VALUES (1)
\.


--
-- Data for Name: orders; Type: TABLE DATA; Schema: public; Owner: -
--

COPY public.orders (id, note, load) FROM stdin;
1763493252823306241	plain	1
1763493252823306242	it's; (odd)	2
1763493252823306243	\N	3
1763493252823306244	5% off > cost	4
1763493252823306245	END; -- no	5
1763493252823306246	last	6
\.


--
-- Name: loads adding; Type: RULE; Schema: public; Owner: -
--

CREATE RULE adding AS
    ON INSERT TO public.loads DO INSTEAD ( INSERT INTO public.orders (id, note, load)
  VALUES (4, new.note, 0);
 INSERT INTO public.orders (id, note, load)
  VALUES (5, new.note, 0);
);


--
-- Name: audit copying; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER copying AFTER INSERT OR UPDATE ON public.audit FOR EACH ROW EXECUTE FUNCTION public.copy_order();


--
-- Name: TABLE orders; Type: ACL; Schema: public; Owner: -
--

GRANT SELECT,INSERT ON TABLE public.orders TO PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict NhrccoqYPbjhaZUFeNrQquSev507jvjftxSqpQNs3gT2eGnNT7W2Ezjzimmc4QY

