// The view of tasks and workers, on the page of a cloud.

async function tasksView(place, service) {
  const [summary, { workers }] = await Promise.all([get("summary"), get("workers")]);
  // The numbers of one user's tasks, or of failed ones, have gaps: these lists begin with the oldest.
  const seesAll = may(service, "admin");
  const isLatest = seesAll && !place.stage;
  const from = place.from ?? (isLatest ? Math.max(0, summary.submitted - PAGE) : 0);
  const { tasks, next } = await get("tasks", { from, limit: PAGE, stage: place.stage === "all" ? null : place.stage });
  const { submitted, open, validated, failed, cancelled } = summary;
  const stages = ["all", "validated", "failed", "cancelled"];
  return [
    figures({ submitted, open, validated, failed, cancelled, "free cores": `${summary.free_cores} of ${summary.cores}` }),
    heading(seesAll ? "Tasks" : "Your tasks"),
    links(
      seesAll ? link("latest", { view: place.view }, isLatest) : null,
      ...stages.map((stage) => link(stage, { view: place.view, stage }, !isLatest && stage === (place.stage ?? "all"))),
    ),
    table(isLatest ? tasks.reverse() : tasks, {
      task: (task) => task.task,
      name: (task) => task.name,
      user: (task) => task.user,
      stage: (task) => marked({ validated: "good", failed: "bad" }[task.stage], task.stage),
      "failed attempts": (task) => task.attempts,
      submitted: (task) => localTime(task.submitted),
      reason: (task) => task.reason,
    }, "No tasks here. Submit one with: seedbed task submit"),
    pager(place, isLatest ? null : next),
    heading("Workers"),
    table(workers, {
      worker: (worker) => worker.worker,
      state: (worker) => worker.is_blacklisted ? marked("bad", "blacklisted")
        : worker.is_there ? marked("good", "connected") : marked("bad", "gone"),
      "free cores": (worker) => worker.cores && `${worker.free_cores} of ${worker.cores}`,
      memory: (worker) => worker.ram_bytes && size(worker.ram_bytes),
      running: (worker) => worker.copies,
      "valid answers": (worker) => count(worker.valid),
      "invalid answers": (worker) => count(worker.invalid),
    }, "No worker has joined yet."),
  ];
}

addView({ protocol: "scheduler", title: "Tasks", draw: tasksView, rank: 40 });
