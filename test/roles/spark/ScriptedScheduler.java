import java.util.List;
import java.util.Scanner;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;

/** Prints each callback, and reads commands from stdin. Arguments: MASTERS [PASSWORD]. */
public final class ScriptedScheduler implements Scheduler {
  private volatile Offer offer;
  private volatile TaskStatus lastUpdate;
  private volatile boolean throwsOnUpdate;

  @SuppressWarnings("deprecation") // Spark also uses the single-role field.
  public static void main(String[] args) {
    ScriptedScheduler scheduler = new ScriptedScheduler();
    FrameworkInfo info =
        FrameworkInfo.newBuilder().setName("scripted").setUser("").setRole("batch").setFailoverTimeout(600).build();
    Credential login = args.length > 1 ? Credential.newBuilder().setPrincipal("batch").setSecret(args[1]).build() : null;
    SchedulerDriver driver = new MesosSchedulerDriver(scheduler, info, args[0], !Boolean.getBoolean("explicit"), login);
    Thread commands = new Thread(() -> new Scanner(System.in).useDelimiter("\n").forEachRemaining(line -> {
      scheduler.execute(driver, line.split(" ", 3));
      System.out.println("done " + line);
    }));
    commands.setDaemon(true);
    commands.start();
    System.out.println(driver.run());
  }

  private void execute(SchedulerDriver driver, String[] words) {
    switch (words[0]) {
      case "launch" -> driver.launchTasks(
          List.of(offer.getId()), List.of(task(words[1], words[2])), Filters.newBuilder().setRefuseSeconds(0).build());
      case "kill" -> driver.killTask(TaskID.newBuilder().setValue(words[1]).build());
      case "acknowledge" -> driver.acknowledgeStatusUpdate(lastUpdate);
      case "decline" -> driver.declineOffer(offer.getId(), Filters.newBuilder().setRefuseSeconds(3600).build());
      case "revive" -> driver.reviveOffers();
      case "throw" -> throwsOnUpdate = true;
      case "stop" -> driver.stop(words.length > 1);
      default -> throw new IllegalArgumentException(words[0]);
    }
  }

  private TaskInfo task(String id, String command) {
    return TaskInfo.newBuilder()
        .setName(id)
        .setTaskId(TaskID.newBuilder().setValue(id))
        .setSlaveId(offer.getSlaveId())
        .setCommand(CommandInfo.newBuilder().setValue(command))
        .addResources(scalar("cpus", 0.5))
        .addResources(scalar("mem", 64))
        .build();
  }

  private static Resource.Builder scalar(String name, double value) {
    return Resource.newBuilder().setName(name).setType(Value.Type.SCALAR).setScalar(Value.Scalar.newBuilder().setValue(value));
  }

  public void registered(SchedulerDriver driver, FrameworkID id, MasterInfo master) {
    System.out.println("registered at " + master.getPort());
  }

  public void reregistered(SchedulerDriver driver, MasterInfo master) {
    System.out.println("reregistered at " + master.getPort());
  }

  public void resourceOffers(SchedulerDriver driver, List<Offer> offers) {
    offer = offers.get(0);
    System.out.println("offer");
  }

  public void statusUpdate(SchedulerDriver driver, TaskStatus status) {
    if (throwsOnUpdate) {
      throw new IllegalStateException("scheduler bug");
    }
    lastUpdate = status;
    System.out.println(status.getTaskId().getValue() + " " + status.getState());
  }

  public void disconnected(SchedulerDriver driver) {
    System.out.println("disconnected");
  }

  public void error(SchedulerDriver driver, String message) {
    System.out.println("error " + message);
    if (Boolean.getBoolean("errorBlocks")) {
      driver.join();
    }
  }

  public void offerRescinded(SchedulerDriver driver, OfferID id) {}

  public void frameworkMessage(SchedulerDriver driver, ExecutorID executor, SlaveID agent, byte[] data) {}

  public void slaveLost(SchedulerDriver driver, SlaveID agent) {}

  public void executorLost(SchedulerDriver driver, ExecutorID executor, SlaveID agent, int status) {}
}
