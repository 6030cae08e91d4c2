-- The update with a join read all of the tenant's counts for each window that was written again. An
-- insert finds its conflict by the primary key, whatever the planner knows about the table.
create or replace function take_stages() returns trigger language plpgsql as $$
begin
  insert into stage_count (tenant, camera, hour, version, stage, seen, passed, cost_us)
  select tenant, camera, date_trunc('hour', start, 'UTC') as hour, version, stage.key,
    -sum((stage.value->>0)::bigint), -sum((stage.value->>1)::bigint),
    -sum((stage.value->>2)::bigint)
  from removed, jsonb_each(stages) stage
  group by tenant, camera, hour, version, stage.key
  order by tenant, camera, hour, version, stage.key
  on conflict (tenant, camera, hour, version, stage) do update set
    seen = stage_count.seen + excluded.seen,
    passed = stage_count.passed + excluded.passed,
    cost_us = stage_count.cost_us + excluded.cost_us;
  return null;
end $$;
