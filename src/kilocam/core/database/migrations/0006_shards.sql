-- The name under which this database first became a shard. One row.
create table shard_name (name text not null);
create unique index on shard_name ((true));

-- Whether this shard has the valid copy of a tenant, and of which epoch. No row: open, epoch 1.
create table fence (
  tenant text primary key,
  epoch bigint not null default 1,
  is_open boolean not null,
  is_moving boolean not null default false
);

-- The advisory lock that the transactions of a tenant share, and that a move takes alone.
create function fence_lock(tenant text) returns bigint language sql immutable parallel safe
return hashtextextended('fence/' || tenant, 0);

-- Begins a tenant's transaction. Returns the epoch of its copy here, or 0 if that is closed.
-- It never waits: a paused tenant would take all connections of a process.
-- The fence is read after the lock in a statement of its own, which sees a move that just ended.
create function pass_fence(entering text, shard text) returns bigint
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$
declare
  found_epoch bigint;
begin
  if not pg_try_advisory_xact_lock_shared(kilocam.fence_lock(entering)) then
    return 0;
  end if;
  if shard <> 'home' then
    if not exists (select from kilocam.shard_name where name = shard) then
      return 0;
    end if;
  end if;
  select epoch * is_open::int into found_epoch from kilocam.fence where tenant = entering;
  return coalesce(found_epoch, 1);
end $$;

create function own_shard_name() returns text
language sql stable security definer set search_path = pg_catalog, pg_temp
as $$ select name from kilocam.shard_name $$;

-- Tenants whose rows control must leave alone here: a move copies them, or they are no valid copy.
create function fenced_tenants() returns setof text language sql stable
as $$ select tenant from kilocam.fence where is_moving or not is_open $$;

-- At home: the rows that control read last for a tenant (`member`), for the time its shard is away.
create table last_known (
  tenant text not null,
  subject text not null,
  member text not null,
  rows jsonb not null,
  primary key (tenant, subject, member)
);
select secure('last_known');
grant select on last_known to kilocam_app;
