package stack;

class JdbcTemplateTest extends FrozenHolders {
  @Override
  int read(long account) {
    return Application.balance(account);
  }

  @Override
  void write(long account, int balance) {
    Application.jdbc().update("update accounts set balance = ? where id = ?", balance, account);
  }
}
