--- The key's trigger after the swap. It makes whichever id is missing. An UPDATE gets here if it
--- has changed only the old id, which the trigger records by advancing the id counter.
    IF NEW.{{new}} IS NULL THEN
    {{assign_new_id}}
    END IF;
    IF TG_OP = 'UPDATE' AND OLD.{{new}} IS NOT NULL THEN
        PERFORM {{next_function}}();{{announce_change}}
    END IF;
    IF TG_OP = 'INSERT' AND NEW.{{old}} IS NULL THEN
        NEW.{{old}} := {{next_old_id}};
    END IF;
