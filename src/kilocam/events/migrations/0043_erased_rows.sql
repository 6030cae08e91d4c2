-- Late writes must not bring back what an erasure has deleted. Moves and imports of tenants use the
-- login of control, and copy rows as they are.

-- Events whose enrichments may show erased time. They get no further ones.
create table erased_event (
  tenant text not null,
  event uuid not null,
  primary key (tenant, event)
);
select kilocam.secure('erased_event');
grant select, insert on erased_event to kilocam_app;

-- The erasures of some cameras ($2) that touch the time from $3 to $4. A new erasure waits for the
-- caller's transaction. So the caller either sees it, or commits before its rows are deleted.
create function hold_erasures(text, text[], timestamptz, timestamptz) returns setof kilocam.erasure
language plpgsql set search_path = pg_catalog, pg_temp set plan_cache_mode = force_generic_plan
as $$
begin
  perform pg_advisory_xact_lock_shared(hashtextextended('erasures of ' || $1, 0));
  return query select * from kilocam.erasure
    where tenant = $1 and camera = any($2) and ends > $3 and start <= $4;
end $$;

create function skip_erased_moment() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.at, new.at);
  return case when not found then new end;
end $$;
create trigger not_erased before insert on likeness for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_moment();
create trigger not_erased before insert on picture_check for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_moment();

-- A window lasts some seconds, and may hold the last pictures of the window before it.
create function skip_erased_window() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.start - interval '10 s',
    new.start + interval '10 s');
  return case when not found then new end;
end $$;
create trigger not_erased before insert on window_pictures for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_window();

create function skip_erased_state() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform kilocam.hold_erasures(new.tenant,
    array(select camera from kilocam.state_box where tenant = new.tenant and id = new.box),
    new.at, new.at);
  return case when not found then new end;
end $$;
create trigger not_erased before insert on state_example for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_state();
create trigger not_erased before insert on state_doubt for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_state();

create function clear_erased_pattern() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.best, new.best);
  if found then
    new.pattern := null;
    new.grid := null;
    new.picture := null;
  end if;
  return new;
end $$;
create trigger not_erased before insert on correction for each row
  when (current_user <> 'kilocam_migrate') execute function clear_erased_pattern();

create function skip_erased_enrichment() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform from kilocam.erased_event where tenant = new.tenant and event = new.id;
  return case when not found then new end;
end $$;
create trigger not_erased before update of description, plate, tags, face on event for each row
  when (current_user <> 'kilocam_migrate' and (
    new.description not in ('', old.description) or new.plate not in ('', old.plate)
    or new.tags not in ('', old.tags) or new.face not in ('', old.face)))
  execute function skip_erased_enrichment();

-- What is left of an event still raises alerts.
create function skip_erased_alert() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform from kilocam.erased_event where tenant = new.tenant and event = new.event;
  if not found then
    return new;
  end if;
  perform from kilocam.event where tenant = new.tenant and id = new.event;
  return case when found then new end;
end $$;
create trigger not_erased before insert on alert for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_alert();
create trigger not_erased before insert on alert_check for each row
  when (current_user <> 'kilocam_migrate') execute function skip_erased_alert();

-- Deletes up to $4 waiting changes of a camera's events that touch [$2, $3), in microseconds. It waits
-- for those that are being published. The application's login cannot read the outbox, so the function
-- belongs to that of control, and works in the proven tenant.
set local role none;
create function kilocam.erase_waiting_changes(text, bigint, bigint, int) returns setof bigint
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$
declare
  proven constant text := kilocam.tenant();
begin
  perform pg_advisory_xact_lock(hashtextextended('outbox/' || proven, 0));
  return query delete from kilocam.outbox where id = any(array(
    select id from kilocam.outbox where tenant = proven and topic = 'insights.' || $1
      and (body->'start_us')::bigint < $3 and (body->'end_us')::bigint >= $2
      and (body->>'kind' <> 'withdrawn' or concat(body->>'text', body->>'description') <> '')
    limit $4)) returning id;
end $$;
revoke execute on function kilocam.erase_waiting_changes from public;
grant execute on function kilocam.erase_waiting_changes to kilocam_app;
set local role kilocam_owner;
