--- The key's trigger before the swap. It undoes a change of the new id, and makes a missing one.
    IF TG_OP = 'UPDATE' AND OLD.{{new}} IS NOT NULL THEN
        NEW.{{new}} := OLD.{{new}};
    END IF;
    IF NEW.{{new}} IS NULL THEN
    {{assign_new_id}}
    END IF;
