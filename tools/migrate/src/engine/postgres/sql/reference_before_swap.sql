--- A reference's trigger before the swap. The variable "wins" is true if the old id decides.
    IF TG_OP = 'INSERT' THEN wins := {{old_is_given}}{{and_old_is_real}};
    ELSE wins := {{old_wins_update}};
    END IF;
    IF wins THEN
    {{new_from_old}}
    ELSE
    {{old_from_new}}
    END IF;
