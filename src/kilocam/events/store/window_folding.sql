-- name: closed_days
-- Days before $1 whose partition of window_state takes space, the newest first; control only. An
-- index that never had a row is one page.
select right(c.relname, 8) as day from pg_inherits i join pg_class c on c.oid = i.inhrelid
where i.inhparent = 'window_state'::regclass and c.relname ~ '_[0-9]{8}$'
  and right(c.relname, 8) < $1
  and pg_indexes_size(c.oid) > current_setting('block_size')::int
  and to_regclass('window_state_folded_' || right(c.relname, 8)) is not null
order by 1 desc;

-- name: next_hour
-- The first hour with windows in a partition, from a tenant, camera and time on; control only.
select tenant, camera, date_trunc('hour', start, 'UTC') as hour_us, partition from {table}
where (tenant, camera, start) >= ($1, $2, $3)
order by tenant, camera, start limit 1;

-- name: fold_hour
-- Moves the windows of a camera and hour into packed rows, together with those that are folded
-- already. A process of an earlier release may have written one of these again; its row is newer.
with moved as (
  delete from window_state
  where tenant = $1 and camera = $2 and start >= $3 and start < $3::timestamptz + interval '1 hour'
  returning start, version, ends, outcome, partition, changed is not null as has_change, stages
), replaced as (
  delete from window_state_folded
  where tenant = $1 and camera = $2 and hour = $3 and exists (select from moved)
  returning part
), merged as (
  select * from moved
  union all
  select * from folded_windows($1, $2, $3, $3::timestamptz + interval '1 hour')
  where exists (select from moved) and (start, version) not in (select start, version from moved)
), parts as (
  select version, outcome, partition, has_change, stage_names, count(*) as windows,
    max(start) as last,
    array_agg((date_part('epoch', start - $3) * 1e6)::bigint order by start) as starts,
    array_agg((date_part('epoch', ends - start) * 1e6)::bigint order by start) as lengths,
    array_agg(stages order by start) as stages
  from (
    select *, case when stages is not null then array(select jsonb_object_keys(stages)) end
      as stage_names
    from merged
  ) each
  group by version, outcome, partition, has_change, stage_names
)
insert into window_state_folded (tenant, camera, hour, part, version, outcome, partition,
  has_change, stage_names, windows, last, starts, lengths, stage_numbers)
select $1, $2, $3, (select coalesce(max(part), 0) from replaced) + row_number() over (), version,
  outcome, partition, has_change, stage_names, windows, last, pack_numbers(starts),
  pack_numbers(lengths), array(
    select pack_numbers(array(select (counts->name->>figure)::bigint from unnest(stages) counts))
    from unnest(stage_names) with ordinality names (name, stage), generate_series(0, 2) figure
    order by stage, figure)
from parts;

-- name: has_windows
-- Whether a partition has rows; control only.
select exists (select from {table});

-- name: has_folds
-- Whether a tenant has folded windows in the hours from $2 to $3.
select exists (
  select from window_state_folded
  where tenant = $1 and hour >= date_trunc('hour', $2::timestamptz, 'UTC') and hour <= $3);

-- name: unfold_windows
-- Moves those of some windows that are folded back into window_state. Its trigger adds their stages
-- to the counts, which have them already, so they are subtracted here.
with wanted as (
  select camera, version, date_trunc('hour', start, 'UTC') as hour, array_agg(start) as starts,
    min(start) as first, max(start) as last
  from unnest($2::text[], $3::timestamptz[], $4::text[]) each (camera, start, version)
  group by 1, 2, 3
), put as (
  insert into window_state (tenant, camera, start, version, ends, outcome, partition, queue_epoch,
    queue_sequence, changed, stages)
  select $1, camera, start, folded.version, ends, outcome, partition, 0, 0,
    case when has_change then '[0, 0, 1, 1]'::jsonb end, stages
  from wanted, folded_windows($1, camera, first, last + interval '1 microsecond') folded
  where folded.version = wanted.version and start = any(starts)
  on conflict (tenant, camera, start, version) do nothing
  returning camera, date_trunc('hour', start, 'UTC') as hour, start, version, stages
), marked as (
  update window_state_folded fold set unfolded = unfolded || gone.starts
  from (select camera, hour, version, array_agg(start) as starts from put group by 1, 2, 3) gone
  where fold.tenant = $1 and fold.camera = gone.camera and fold.hour = gone.hour
    and fold.version = gone.version and fold.camera = any($2)
    and fold.hour between (select min(hour) from wanted) and (select max(hour) from wanted)
)
insert into stage_count (tenant, camera, hour, version, stage, seen, passed, cost_us)
select $1, camera, hour, version, stage.key, -sum((stage.value->>0)::bigint),
  -sum((stage.value->>1)::bigint), -sum((stage.value->>2)::bigint)
from put, jsonb_each(stages) stage
group by camera, hour, version, stage.key
order by camera, hour, version, stage.key
on conflict (tenant, camera, hour, version, stage) do update set
  seen = stage_count.seen + excluded.seen,
  passed = stage_count.passed + excluded.passed,
  cost_us = stage_count.cost_us + excluded.cost_us;
