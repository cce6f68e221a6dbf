--- A reference's trigger after the swap. The variable "wins" is true if the new id decides.
--- Otherwise a client has written only the old id, which the trigger records by advancing the id
--- counter.
    IF TG_OP = 'INSERT' THEN wins := NEW.{{new}} IS NOT NULL{{and_new_is_real}} OR NEW.{{old}} IS NULL;
    ELSE wins := {{new_changed}};
    END IF;
    IF wins THEN
    {{old_from_new}}
    ELSE
    {{new_from_old}}
    IF {{new_changed}} AND (TG_OP = 'UPDATE' OR TRUE{{and_not_default}}) AND {{counter_is_behind}} THEN
        PERFORM {{next_function}}();
    END IF;
    END IF;
