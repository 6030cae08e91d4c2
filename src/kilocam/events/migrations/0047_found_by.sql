-- The model that found an event: see `EventAttributes`.
alter table contribution add column found_by text not null default '';
alter table event add column found_by text not null default '';
