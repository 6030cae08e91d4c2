-- The options of a camera that differ from their defaults.
alter table camera add options jsonb not null default '{}';
