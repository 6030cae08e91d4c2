-- A row with these only refers to the alert of a region, and gives it a number on this server.
-- Its `event` is a hash of camera and event, because two regions may have the same id.
alter table alert
  add column region_camera text,
  add column region_number bigint;
