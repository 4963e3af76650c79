package guest;

import com.sun.jdi.Bootstrap;
import com.sun.jdi.ObjectReference;

/** Attaches to this process, which java.test.ts starts with the agent for debuggers. */
final class Debugger {
  @SuppressWarnings("StaticAssignmentOfThrowable") // A debugger finds only what a field has.
  static final Error INJECTED = new Error("injected");

  private Debugger() {}

  static void throwErrorIn(String threadName) throws Exception {
    var connector =
        Bootstrap.virtualMachineManager().attachingConnectors().stream()
            .filter(each -> each.name().equals("com.sun.jdi.ProcessAttach"))
            .findFirst()
            .orElseThrow();
    var arguments = connector.defaultArguments();
    arguments.get("pid").setValue(String.valueOf(ProcessHandle.current().pid()));
    var process = connector.attach(arguments);
    try {
      var type = process.classesByName(Debugger.class.getName()).getFirst();
      var error = (ObjectReference) type.getValue(type.fieldByName("INJECTED"));
      for (var thread : process.allThreads()) {
        if (thread.name().equals(threadName)) thread.stop(error);
      }
    } finally {
      process.dispose();
    }
  }
}
