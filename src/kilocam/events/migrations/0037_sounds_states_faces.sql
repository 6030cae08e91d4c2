-- The attributes of sounds, states, parcels and faces: see `EventAttributes`. Earlier sounds keep
-- their name in `text`, so no row is rewritten.
alter table contribution
  add column sound text not null default '',
  add column state_box text not null default '',
  add column state text not null default '',
  add column person_event text not null default '',
  add column face text not null default '',
  add column person_id text not null default '';
alter table event
  add column sound text not null default '',
  add column state_box text not null default '',
  add column state text not null default '',
  add column person_event text not null default '',
  add column face text not null default '',
  add column person_id text not null default '';
grant update (face, person_id) on contribution, event to kilocam_app;
