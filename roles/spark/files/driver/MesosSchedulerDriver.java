package org.apache.mesos;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.Request;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.scheduler.Protos.Call;

/** A scheduler driver without native code. All methods are thread-safe, and all callbacks come from one thread. */
public class MesosSchedulerDriver implements SchedulerDriver {
  private static final System.Logger LOG = System.getLogger(MesosSchedulerDriver.class.getName());
  private static final long REPORT_TIMEOUT_SECONDS = 5;

  private final Scheduler scheduler;
  private final boolean implicitAcknowledgements;
  private final Session session;
  private final Object lock = new Object();
  private final CompletableFuture<Void> finished = new CompletableFuture<>();
  private volatile Status status = Status.DRIVER_NOT_STARTED;

  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master) {
    this(scheduler, framework, master, true, null);
  }

  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master, Credential credential) {
    this(scheduler, framework, master, true, credential);
  }

  public MesosSchedulerDriver(
      Scheduler scheduler, FrameworkInfo framework, String master, boolean implicitAcknowledgements) {
    this(scheduler, framework, master, implicitAcknowledgements, null);
  }

  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master,
      boolean implicitAcknowledgements, Credential credential) {
    UnsupportedSchedulers.check(scheduler);
    this.scheduler = scheduler;
    this.implicitAcknowledgements = implicitAcknowledgements;
    this.session = new Session(withDefaults(framework, credential), master, new MasterClient(credential));
  }

  private static FrameworkInfo withDefaults(FrameworkInfo framework, Credential credential) {
    FrameworkInfo.Builder builder = framework.toBuilder();
    if (framework.getUser().isEmpty()) {
      builder.setUser(System.getProperty("user.name"));
    }
    if (framework.getId().getValue().isEmpty()) {
      builder.clearId();
    }
    if (credential != null && !framework.hasPrincipal()) {
      builder.setPrincipal(credential.getPrincipal());
    }
    return builder.build();
  }

  @Override
  public Status start() {
    synchronized (lock) {
      if (status == Status.DRIVER_NOT_STARTED) {
        status = Status.DRIVER_RUNNING;
        Thread thread = new Thread(this::deliverEvents, "mesos-events");
        thread.setDaemon(true);
        thread.start();
      }
      return status;
    }
  }

  private void deliverEvents() {
    Callbacks callbacks = new Callbacks(scheduler, this);
    try {
      session.run(callbacks, implicitAcknowledgements);
    } catch (FatalException e) {
      abortAndReport(() -> callbacks.error(e.getMessage()));
    } catch (Throwable e) {
      // Scala callbacks can throw checked exceptions too.
      abortAndReport(() -> LOG.log(Level.ERROR, "Aborting the Mesos driver after an uncaught exception", e));
    }
  }

  @Override
  public Status stop(boolean failover) {
    Status before;
    synchronized (lock) {
      before = status;
      if (before != Status.DRIVER_RUNNING && before != Status.DRIVER_ABORTED) {
        return before;
      }
      status = Status.DRIVER_STOPPED;
      session.mute();
    }
    if (!failover) {
      session.send(Calls.of(Call.Type.TEARDOWN));
    }
    finish();
    return before == Status.DRIVER_ABORTED ? before : Status.DRIVER_STOPPED;
  }

  @Override
  public Status stop() {
    return stop(false);
  }

  @Override
  public Status abort() {
    return abortAndReport(() -> {});
  }

  /** Runs the report before join() returns, because the process may exit then. */
  private Status abortAndReport(Runnable report) {
    synchronized (lock) {
      if (status != Status.DRIVER_RUNNING) {
        return status;
      }
      status = Status.DRIVER_ABORTED;
      session.mute();
    }
    // Spark's error callback can wait for a lock that is held until join() returns.
    finished.completeOnTimeout(null, REPORT_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    try {
      report.run();
    } finally {
      finish();
    }
    return Status.DRIVER_ABORTED;
  }

  private void finish() {
    session.close();
    finished.complete(null);
  }

  @Override
  public Status join() {
    if (status != Status.DRIVER_NOT_STARTED) {
      finished.join();
    }
    return status;
  }

  @Override
  public Status run() {
    start();
    return join();
  }

  @Override
  public Status requestResources(Collection<Request> requests) {
    return send(Calls.request(requests));
  }

  @Override
  public Status launchTasks(Collection<OfferID> offers, Collection<TaskInfo> tasks, Filters filters) {
    Offer.Operation launch = Offer.Operation.newBuilder()
        .setType(Offer.Operation.Type.LAUNCH)
        .setLaunch(Offer.Operation.Launch.newBuilder().addAllTaskInfos(tasks))
        .build();
    return acceptOffers(offers, tasks.isEmpty() ? List.of() : List.of(launch), filters);
  }

  @Override
  public Status launchTasks(Collection<OfferID> offers, Collection<TaskInfo> tasks) {
    return launchTasks(offers, tasks, Filters.getDefaultInstance());
  }

  @Override
  @SuppressWarnings("deprecation")
  public Status launchTasks(OfferID offer, Collection<TaskInfo> tasks, Filters filters) {
    return launchTasks(List.of(offer), tasks, filters);
  }

  @Override
  @SuppressWarnings("deprecation")
  public Status launchTasks(OfferID offer, Collection<TaskInfo> tasks) {
    return launchTasks(List.of(offer), tasks);
  }

  @Override
  public Status killTask(TaskID task) {
    return send(Calls.kill(task));
  }

  @Override
  public Status acceptOffers(Collection<OfferID> offers, Collection<Offer.Operation> operations, Filters filters) {
    return send(Calls.accept(offers, operations, filters));
  }

  @Override
  public Status declineOffer(OfferID offer, Filters filters) {
    return send(Calls.decline(List.of(offer), filters));
  }

  @Override
  public Status declineOffer(OfferID offer) {
    return declineOffer(offer, Filters.getDefaultInstance());
  }

  @Override
  public Status reviveOffers() {
    return send(Calls.of(Call.Type.REVIVE));
  }

  @Override
  public Status suppressOffers() {
    return send(Calls.of(Call.Type.SUPPRESS));
  }

  @Override
  public Status acknowledgeStatusUpdate(TaskStatus update) {
    if (implicitAcknowledgements) {
      throw new IllegalStateException("acknowledgeStatusUpdate needs a driver with implicitAcknowledgements = false");
    }
    if (status == Status.DRIVER_RUNNING) {
      session.acknowledge(update);
    }
    return status;
  }

  @Override
  public Status sendFrameworkMessage(ExecutorID executor, SlaveID agent, byte[] data) {
    return send(Calls.message(executor, agent, data));
  }

  @Override
  public Status reconcileTasks(Collection<TaskStatus> statuses) {
    return send(Calls.reconcile(statuses));
  }

  private Status send(Call.Builder call) {
    if (status == Status.DRIVER_RUNNING) {
      session.send(call);
    }
    return status;
  }
}
