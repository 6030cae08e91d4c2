-- name: hold_problems
-- API servers tell of a tenant's problems one after the other.
select pg_advisory_xact_lock(hashtext('notified problems'), hashtext($1));

-- name: problems
-- What the rules have told.
select rule, key, problem from notified where tenant = $1 and is_fault;

-- name: count_events
-- Those fault events that a rule has not counted before.
insert into notified (tenant, rule, key, is_fault) select $1, $2, unnest($3::text[]), false
on conflict do nothing returning key;

-- name: remember
-- Store what a rule has told, by key.
insert into notified (tenant, rule, key, is_fault, problem)
select $1, $2, key, true, value from jsonb_each($3)
on conflict (tenant, rule, key) do update set problem = excluded.problem;

-- name: forget
-- Delete the rows of other rules than these, and those of problems that ended before a time.
delete from notified where tenant = $1 and is_fault and (
  rule <> all($2::text[]) or (problem->'is_over')::boolean and (problem->'at_us')::bigint < $3
);

-- name: notify
-- Count problems in a recent notification of their kind, or else add one. A notification of the
-- opposite kind ends a group, so that the last message of a problem is always true. Returns its id.
with joined as (
  update notification set count = count + $7, last = greatest(last, $8)
  where tenant = $1 and kind = $3 and id = (
    select max(id) from notification
    where tenant = $1 and rule = $2 and kind in ($3, $4) and (not $5 or camera = $6)
      and last > $9 and at > $8::timestamptz - interval '15 minutes'
  )
  returning id
), added as (
  insert into notification (tenant, rule, kind, camera, count, at, last, owner, rule_name, label,
    event, detail, acknowledged)
  select $1, $2, $3, $6, $7, $8, $8, $10, $11, $12, $13, $14, $15 where not exists (select from joined)
  returning id
)
select id from joined union all select id from added;

-- name: close
-- All problems of these notifications have ended at $3.
update notification set acknowledged = true, detail = detail || jsonb_build_object('ended', $3::text)
where tenant = $1 and id = any($2::bigint[]);
