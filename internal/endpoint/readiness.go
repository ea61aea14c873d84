package endpoint

// AwaitingWorkers is the reason for which a replica leaves its traffic to another one that has provisional
// workers. It is the only one that does not also stop a rolling restart, because the replica itself is sound.
const AwaitingWorkers = "waiting for provisional workers"
