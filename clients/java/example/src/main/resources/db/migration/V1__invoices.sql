create table invoices (id bigint primary key, token bigint not null);
