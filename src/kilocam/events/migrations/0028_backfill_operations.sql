-- Each backfill is also a row of `operation` with the same id, which has its state and its key.
-- The columns `state` and `key`, and `backfill_tenant`, stay for processes of the release before.
alter table backfill alter state set default 'cancelled';

-- The owner of the tables sees no rows, control sees all.
set local role none;
insert into operation (tenant, id, kind, title, key, fingerprint, role, cameras, state, progress,
  due, created, updated)
select tenant, id, 'look_again', array_to_string(classes, ', '), key, 'look_again', 'operator',
  cameras, state,
  case when state = 'succeeded' then 1
    else least(1, stretches / greatest(1, (plan->>'stretches')::float8)) end,
  case when state in ('queued', 'running') then now() end, created, updated
from backfill on conflict do nothing;
set local role kilocam_owner;
