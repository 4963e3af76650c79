package stack;

class JpaTest extends FrozenHolders {
  private final Application.Accounts accounts = Application.bean(Application.Accounts.class);

  @Override
  int read(long account) {
    return accounts.findById(account).orElseThrow().balance;
  }

  @Override
  void write(long account, int balance) {
    accounts.findById(account).orElseThrow().balance = balance;
  }
}
