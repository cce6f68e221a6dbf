-- Generates {{scheme}} ids{{of_node}} in PostgreSQL 10 or later. No extension or special role is needed.
-- Written by idgen. Run it once in a transaction (psql -1 -v ON_ERROR_STOP=1). Running it again changes
-- no state.
--
-- Every id is made from a position, which is the number tick * {{per_tick}} + sequence. The layout
-- is {{layout}}.
--
-- The counter {{position_name}} holds the last position. When the clock reaches a new tick, the
-- function raises the counter to the first position of that tick, called the floor. The clock never
-- lowers the counter, so a wrong clock can delay ids, but cannot repeat them.
--
-- Raising the counter with setval can race with other sessions that call nextval. A second counter,
-- called the era, detects this race. The era is odd while a session is raising the position
-- counter, and even otherwise.
--
-- A call accepts any position from the tick in which it began, or from a later tick. It never queues
-- for the lock that guards the raising. If another session has the lock, the call pauses and reads
-- both counters again. So one raising serves all calls that began before it, however late they run.
--
-- Two calls never get the same position, whatever sessions, transactions, rollbacks and clocks do:
--
--   1. nextval returns each number once, in increasing order, unless setval lowers the sequence.
--   2. Only one session at a time calls setval, under an advisory lock, and only while the era is
--      odd. That session makes the era odd, reads the last position, raises the counter, and then
--      makes the era even again. A session that does not get the lock changes neither counter.
--   3. A session reads the era before and after it calls nextval. It uses the number only if both
--      reads give the same even value. The era never goes back, so in that case no session raised
--      the counter in between.
--   4. A session calls setval only if the last position that it read is below the new floor.
--      Other sessions can draw more numbers between that read and the setval, so setval can move
--      the counter backwards. But those numbers were drawn while the era was odd, so step 3
--      discards them. All numbers used before the setval are therefore below the new floor.
--   5. The session uses the number that it set, and numbers drawn after the setval are greater. So
--      all numbers in use differ, and they increase over time.
--
-- No step depends on which tick a session has read, or on whether it queues for the lock. The
-- functions of earlier releases do queue, but they take the same steps with the same lock. So their
-- calls may run beside this function's.
--
-- What happens after a failure:
--
-- - A rollback does not undo changes to sequences, so an aborted transaction only leaves a gap.
-- - If a session is cancelled while it raises the counter, its lock is released and the era stays
--   odd. The next call sees the odd era, and finishes raising the counter.
-- - After a crash, PostgreSQL may skip up to 32 positions, which can put the counter ahead of the
--   clock's tick.
--
-- Ids are unique as long as:
--
-- - no other generator makes ids of {{holder}};
-- - the two sequences are not reset (setval, RESTART, DROP), and CACHE stays 1;
-- - the clock is not set back across a crash or a fail-over. If the last writes are lost, the
--   counter returns to an earlier value, and only the clock keeps ids from repeating.
--
-- The sequences belong to no column, so TRUNCATE ... RESTART IDENTITY does not reset them.

CREATE SEQUENCE IF NOT EXISTS {{position}} AS bigint MINVALUE 0 START 0 CACHE 1 NO CYCLE;
CREATE SEQUENCE IF NOT EXISTS {{era}} AS bigint CACHE 1 NO CYCLE;

-- The check and the replacement are one statement, so they fail together in any client.
DO {{outer_mark}}
BEGIN

{{replacement_check}}

IF pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()) * 1000000 < {{epoch_micros}} THEN
    RAISE WARNING 'idgen: the epoch of {{scheme}} is in the future, so every call fails until %', pg_catalog.to_timestamp({{epoch_micros}} / 1e6)
        USING HINT = 'Run the script again with an epoch in the past, or check the clock of the database server.';
END IF;

CREATE OR REPLACE FUNCTION {{function}}() RETURNS bigint
LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
AS {{mark}}
DECLARE
    era      bigint;
    last     bigint;
    tick     bigint;   -- the clock's tick
    lowest   bigint;   -- the first position allowed: the floor of the tick in which the call began
    highest  bigint;   -- the last position allowed, {{drift}} ticks ahead of the clock
    claimed  bigint;
    locked   boolean;
    waited   bigint := 0;  -- milliseconds spent waiting for the clock
BEGIN
    LOOP
        era := pg_catalog.pg_sequence_last_value({{era_literal}}::pg_catalog.regclass);
        last := pg_catalog.pg_sequence_last_value({{position_literal}}::pg_catalog.regclass);

        -- Read the clock after the counter. The reads above can wait, for example for ALTER
        -- SEQUENCE, and the counter would then seem to be ahead of an earlier reading. now() would
        -- not do, because it returns the start of the transaction.
        tick := {{clock_tick}};
        IF tick NOT BETWEEN 0 AND {{last_tick}} THEN
            IF tick < 0 THEN
                RAISE EXCEPTION 'idgen: the clock is % ticks before the epoch of {{scheme}}', -tick
                    USING ERRCODE = '55000', HINT = 'Check the time service of the database server.';
            END IF;
            RAISE EXCEPTION 'idgen: tick % is past {{last_tick}}, the last of {{scheme}} that fits a bigint', tick
                USING ERRCODE = '55000',
                HINT = 'Its ids would be negative or wrap. Migrate to a layout with a later epoch or more tick bits.';
        END IF;
        -- least() ignores the NULL of the first round. Later, only a clock that steps back changes it.
        lowest := least(lowest, tick * {{per_tick}});
        highest := least(tick + {{drift}}, {{last_tick}}) * {{per_tick}} + {{sequence_mask}};

        IF era % 2 = 0 AND last >= lowest AND last < highest THEN
            -- The counter has reached the call's tick. Take a number, and check that no session
            -- raised the counter meanwhile.
            claimed := pg_catalog.nextval({{position_literal}}::pg_catalog.regclass);
            IF claimed <= highest
                AND pg_catalog.pg_sequence_last_value({{era_literal}}::pg_catalog.regclass) = era THEN
                RETURN {{id_expression}};
            END IF;
        ELSIF era % 2 = 0 AND last >= highest THEN
            -- The counter is as far ahead of the clock as allowed: there were too many ids, or the
            -- clock stepped back.
            IF waited >= {{max_wait_millis}} OR last / {{per_tick}} - tick > {{max_lead}} THEN
                RAISE EXCEPTION 'idgen: {{scheme}} ids are % ticks ahead of the clock, more than {{drift}}', last / {{per_tick}} - tick
                    USING ERRCODE = '55000',
                    HINT = 'The clock stepped back, or the load is above {{per_tick}} ids a tick. Retry when the clock has caught up; configure the time service to slew, not step.';
            END IF;
            PERFORM pg_catalog.pg_sleep(0.001);
            waited := waited + 1;
        ELSE
            -- The counter must be raised: a new tick has begun, or this is the very first call. Or
            -- another session is raising it, or was cancelled while it did.
            claimed := NULL;
            BEGIN
                locked := pg_catalog.pg_try_advisory_xact_lock(
                    {{lock_class}}, {{position_literal}}::pg_catalog.regclass::oid::integer);
                IF locked THEN
                    era := pg_catalog.pg_sequence_last_value({{era_literal}}::pg_catalog.regclass);
                    last := pg_catalog.pg_sequence_last_value({{position_literal}}::pg_catalog.regclass);
                    IF era IS NULL OR era % 2 = 1 OR last IS NULL OR last < lowest THEN
                        IF era IS NULL OR era % 2 = 0 THEN
                            era := pg_catalog.nextval({{era_literal}}::pg_catalog.regclass);
                        END IF;
                        last := pg_catalog.pg_sequence_last_value({{position_literal}}::pg_catalog.regclass);
                        IF last IS NULL OR last < tick * {{per_tick}} THEN
                            claimed := pg_catalog.setval({{position_literal}}::pg_catalog.regclass, tick * {{per_tick}}{{offset}});
                        END IF;
                        era := pg_catalog.nextval({{era_literal}}::pg_catalog.regclass);
                    END IF;
                    -- Release the lock at once, by aborting this block with an exception that is
                    -- caught below. The abort undoes no change to a sequence or a variable.
                    RAISE EXCEPTION USING ERRCODE = 'IDG00';
                END IF;
            EXCEPTION WHEN SQLSTATE 'IDG00' THEN
                NULL;
            END;
            IF claimed IS NOT NULL THEN
                RETURN {{id_expression}};
            ELSIF NOT locked THEN
                -- Leave the processor to the session that has the lock. This does not count as waiting
                -- for the clock. pg_sleep rounds up to whole milliseconds, so the pause lasts one.
                PERFORM pg_catalog.pg_sleep(0.0005);
            END IF;
        END IF;
    END LOOP;
END
{{mark}};

END
{{outer_mark}};

COMMENT ON FUNCTION {{function}}() IS
    {{comment_literal}};

-- Another role needs: GRANT USAGE ON SCHEMA {{schema}} TO role;
--                     GRANT USAGE, UPDATE ON SEQUENCE {{position}}, {{era}} TO role;
-- A column's default may need one more grant, which the script names below.
