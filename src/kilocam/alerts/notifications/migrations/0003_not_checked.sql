-- The alert has a description, and no model has judged its picture in time.
alter table notification add column not_checked boolean not null default false;
