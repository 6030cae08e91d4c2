-- The number plate of a vehicle: capitals, digits and spaces. All contributions of an event have it,
-- so that it stays when the event is rebuilt.
alter table contribution add column plate text not null default '';
alter table event
  add column plate text not null default '',
  add column plate_key text not null default '';
grant update (plate) on contribution, event to kilocam_app;

-- What searches compare (`plate_key` in Python). Under row security, an index on this expression
-- would not be used, because `translate` is not leakproof. A generated column would rewrite all days.
create function set_plate_key() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  new.plate_key := translate(new.plate, 'OI ', '01');
  return new;
end $$;
create trigger set_plate_key before insert or update of plate on event
for each row when (new.plate <> '' or new.plate_key <> '') execute function set_plate_key();
create index on event (tenant, plate_key, start desc) where plate_key <> '';
create index on event (tenant, start desc, id desc) where plate_key <> '';

-- Keys of the plates that a saved search also finds; null until a search of an earlier release is
-- next used.
alter table saved_search add column plate_keys text[];
grant update (plate_keys) on saved_search to kilocam_app;
