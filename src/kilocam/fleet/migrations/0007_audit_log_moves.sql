-- Erasures and moves delete recent entries too. Their login could disable the trigger, but that
-- locks the audit log of all tenants.
create or replace trigger only_old before delete on audit_log for each row
  when (old.at >= now() - interval '400 days' and (
    current_user = 'kilocam_migrate' and current_setting('kilocam.whole_tenant', true) = 'on'
  ) is not true)
  execute function skip_row();
