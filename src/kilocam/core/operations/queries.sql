-- name: insert
-- Returns nothing if the key was used before.
insert into operation (tenant, kind, input, title, cameras, role, due, max_failures, actor, key,
  fingerprint, trace, is_final)
values ($1, $2, $3, $4, $5, $6, now() + $7 * interval '1 s', $8, $9, $10, $11, $12, $13)
on conflict (tenant, key) do nothing returning {{record}};

-- name: count_open
-- Operations that have not ended.
select count(*) from operation where tenant = $1 and state in ('queued', 'running');

-- name: delete_old
-- Deletes some operations that ended long ago.
delete from operation where tenant = $1 and id in (
  select id from operation
  where tenant = $1 and due is null and created < now() - interval '30 days'
    and updated < now() - interval '30 days'
  limit 1000 for update skip locked
);

-- name: by_id
-- One operation.
select {{record}} from operation where tenant = $1 and id = $2::text::uuid;

-- name: by_key
-- The operation that a key belongs to.
select {{record}} from operation where tenant = $1 and key = $2;

-- name: newest
-- Operations of one kind or all, and of one actor or all; the open ones are never left out.
select * from (
  select {{record}} from operation
  where tenant = $1 and ($2::text is null or kind = $2)
    and ($3::text is null or actor->>'subject' = $3 or actor = '{}')
  order by state in ('queued', 'running') desc, created desc limit $4
) listed order by created_us desc, id;

-- name: cancel_unclaimed
-- No worker has had it, so there is nothing to undo.
update operation set state = 'cancelled', due = null, input = '{}', updated = now()
where tenant = $1 and id = $2::text::uuid and state in ('queued', 'running') and attempt = 0
  and not is_final;

-- name: cancel
-- Its worker sees this when it renews the lease; a delay ends at once.
update operation set ending = 'cancelled', failures = 0, error = null, updated = now(),
  due = case when worker is null then now() else due end
where tenant = $1 and id = $2::text::uuid and state in ('queued', 'running') and ending is null
  and not is_final;

-- name: due
-- The operations of all tenants in this shard that are due within $2 seconds.
select * from kilocam.due_operations($1, $2 * interval '1 s');

-- name: claim
-- Takes the lease if the operation is due or, with $5, from an earlier process of the same name.
update operation set attempt = attempt + 1, worker = $3, due = now() + $4 * interval '1 s',
  crashes = crashes + (worker is not null)::int,
  state = case state when 'queued' then 'running' else state end
where tenant = $1 and id = (
  select id from operation
  where tenant = $1 and id = $2::text::uuid and (due <= now() or $5 and worker = $3)
  for update skip locked
)
returning {{record}}, input, checkpoint, attempt, crashes, trace, {{briefly}};

-- name: renew
-- Renews the lease, unless a step has just given it up; returns whether the work must be undone.
update operation set progress = case state when 'running' then $5 else progress end,
  due = case when worker is null then due else now() + $4 * interval '1 s' end
where {{this_attempt}} returning ending is not null, {{briefly}};

-- name: save
-- Stores a checkpoint; with a delay $7, it gives up the lease.
update operation set checkpoint = $4, progress = $5, is_final = is_final or $6, updated = now(),
  worker = case when $7::float8 = 0 then worker end,
  due = case when $7 = 0 then due else now() + $7 * interval '1 s' end,
  failures = case when $8 then 0 else failures end, error = case when not $8 then error end
where {{this_attempt}} and state = 'running' and ending is null returning {{briefly}};

-- name: succeed
-- Input and checkpoint stay only for an undo after $5 seconds.
update operation set state = 'succeeded', progress = 1, result = $4, error = null, failures = 0,
  worker = null, due = now() + $5::float8 * interval '1 s', updated = now(),
  input = case when $5 is null then '{}' else input end,
  checkpoint = case when $5 is null then '{}' else checkpoint end
where {{this_attempt}} and state = 'running' and ending is null returning {{briefly}};

-- name: give_up
-- Orders the undo if the error is permanent ($5), or was the last one that is allowed.
update operation set ending = 'failed', error = $4, failures = 0, worker = null, due = now(),
  updated = now()
where {{this_attempt}} and state = 'running' and ending is null and not is_final
  and ($5 or failures + 1 >= max_failures)
returning {{briefly}};

-- name: retry
-- Counts a failure of a step or of the undo. The error that led to an undo stays.
update operation set failures = failures + 1, worker = null, due = now() + $5 * interval '1 s',
  error = case when state = 'running' and ending is null then $4 else error end, updated = now()
where {{this_attempt}} and worker is not null returning {{briefly}};

-- name: release
-- Gives up the lease.
update operation set worker = null, due = now()
where {{this_attempt}} and worker is not null returning {{briefly}};

-- name: undone
-- Ends an operation after its undo.
update operation set state = coalesce(ending, state), worker = null, due = null, input = '{}',
  checkpoint = '{}', result = '{}', updated = now()
where {{this_attempt}} returning {{briefly}};
