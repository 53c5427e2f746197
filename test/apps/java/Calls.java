package demo;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Calls at a steady rate, even while earlier calls hang, and prints a line for each call. */
final class Calls {
  private static final ExecutorService POOL = Executors.newCachedThreadPool();

  static void repeat(String caller, int perSecond, Callable<String> call) {
    Runnable once = () -> System.err.println("CALL " + caller + " " + outcome(call));
    Executors.newSingleThreadScheduledExecutor()
        .scheduleWithFixedDelay(() -> POOL.execute(once), 0, 1000 / perSecond, TimeUnit.MILLISECONDS);
  }

  private static String outcome(Callable<String> call) {
    try {
      return "ok " + call.call();
    } catch (Throwable t) {
      return String.format("failed %.300s", t).replace('\n', ' ');
    }
  }
}
