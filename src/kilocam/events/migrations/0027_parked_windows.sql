-- At home, as rows of `_system`: skipped windows of a tenant (`member`) whose shard is away.
create table parked_windows (
  tenant text not null,
  member text not null,
  id uuid not null default gen_random_uuid(),
  windows jsonb not null,
  primary key (tenant, member, id)
);
select secure('parked_windows');
grant select, insert, delete on parked_windows to kilocam_app;
