-- The state of each output, which the process that sends it stores again and again.
alter table stream_place
  add column acknowledged timestamptz,
  add column reported timestamptz,
  add column is_failing boolean not null default false,
  add column last_error text not null default '',
  add column failed timestamptz;
