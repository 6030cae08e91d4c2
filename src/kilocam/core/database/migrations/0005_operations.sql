-- Long tasks of a tenant (docs/design/operations.md).
create table operation (
  tenant text not null,
  id uuid not null default gen_random_uuid(),
  kind text not null,
  title text not null default '',
  -- The caller's key against doubled requests, and a hash of the request that first used it.
  key text,
  fingerprint text not null default '',
  -- Who began it, and the role that it needs for these cameras (empty: for all).
  actor jsonb not null default '{}',
  role text not null default 'admin',
  cameras text[] not null default '{}',
  trace text not null default '',
  state text not null default 'queued'
    check (state in ('queued', 'running', 'succeeded', 'failed', 'cancelled')),
  -- The state that it gets when its work has been undone.
  ending text check (ending in ('failed', 'cancelled')),
  is_final boolean not null default false,
  input jsonb not null default '{}',
  checkpoint jsonb not null default '{}',
  progress float8 not null default 0,
  result jsonb not null default '{}',
  error jsonb,
  -- When a worker may take it: the end of a delay, or of the lease of `worker`. Null: never again.
  due timestamptz default now(),
  worker text,
  -- Grows with each claim; a write with an older number changes nothing.
  attempt int not null default 0,
  failures int not null default 0,
  max_failures int not null default 1,
  -- Workers that ended during it without a word.
  crashes int not null default 0,
  created timestamptz not null default now(),
  updated timestamptz not null default now(),
  primary key (tenant, id),
  unique (tenant, key)
);
create index on operation (tenant, created);
create index on operation (due) where due is not null;
select secure('operation');
grant select, insert, update, delete on operation to kilocam_app;

-- The operations of all tenants that are due soon; only the installation itself may ask. The
-- function belongs to the login of control, because policies hide all rows from the tables' owner.
set local role none;
create function kilocam.due_operations(kinds text[], within interval)
returns table (tenant text, id text, kind text, worker text, is_ending boolean, due_s float8)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp
set plan_cache_mode = force_generic_plan  -- planning would cost an idle worker more than the query
as $$ begin return query
  select o.tenant, o.id::text, o.kind, o.worker, o.ending is not null,
    extract(epoch from o.due - now())::float8
  from kilocam.operation o
  where o.due <= now() + within and o.kind = any(kinds) and (select kilocam.tenant()) = '_system'
  order by o.due;
end $$;
revoke execute on function kilocam.due_operations from public;
grant execute on function kilocam.due_operations to kilocam_app;
set local role kilocam_owner;
