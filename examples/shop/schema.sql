create table orders (
  id bigint primary key,
  customer text not null,
  cents int not null,
  -- The fencing token of a payment that has begun, until the provider's answer is stored.
  attempt bigint,
  -- The provider's receipt. With it, the order is paid.
  charge text,
  -- The due time of the payout that includes this order.
  payout timestamptz
);
create index on orders (attempt) where attempt is not null;
create index on orders (payout);

create table payouts (
  due timestamptz primary key,
  cents bigint not null,
  -- Null until the provider has confirmed the transfer.
  receipt text
);
