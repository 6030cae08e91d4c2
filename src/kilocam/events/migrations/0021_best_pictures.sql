-- How well a contribution's best picture shows its object; 0 if that was not measured. And what the
-- object looks like, so that its event continues after a restart of the analyst.
alter table contribution
  add column quality real not null default 0,
  add column appearance bytea not null default '';
