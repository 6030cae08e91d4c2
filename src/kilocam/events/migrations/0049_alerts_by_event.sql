-- Importance asks whether an event has fired an alert.
create index on alert (tenant, event);
