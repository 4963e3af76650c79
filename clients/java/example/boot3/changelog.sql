--liquibase formatted sql

--changeset shop:1
--preconditions onFail:HALT
--precondition-sql-check expectedResult:0 select count(*) from pg_tables where tablename = 'lockkeeper_fences'
create table invoices (id bigint primary key, token bigint not null);
