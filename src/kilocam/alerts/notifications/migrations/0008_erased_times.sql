-- A notification that comes late must not tell of erased time.
create trigger not_erased before insert on notification for each row
  when (current_user <> 'kilocam_migrate' and new.event <> '') execute function skip_erased_moment();
