-- Finds the events of a known person, for a search by name and for the person's removal.
create index on event (tenant, person_id, start desc) where person_id <> '';
