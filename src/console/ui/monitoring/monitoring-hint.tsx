/** Shown in place of alerts and graphs on a cluster without monitoring. */
export const MonitoringHint = () => (
  <p class="quiet monitoring-hint">
    Monitoring is off. For alerts and graphs, set <code>monitoring_enabled: true</code> and{" "}
    <code>monitoring_webhook_url</code>, then run <code>provision inventory.ini</code>.
  </p>
);
