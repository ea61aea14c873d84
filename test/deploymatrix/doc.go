// Package deploymatrix tests deployments in virtual time. Its tests run three releases in a row with each
// method, kind of version and set of conditions, and check that a bad release is contained and a good one
// is not disturbed.
//
// The state machine, the routing table, the queue, the worker list, the judgement, the rollout controller
// and the steps of a roll are the production code. The tests model the rest: the workers, the clients,
// the health checks, the retry loop of one replica, and Raft, which is a pause while there is no leader.
//
// The seed determines the workers and the clients. The draws of a rollout are random, as in production, so
// two runs of one scenario differ in detail.
//
//	go test ./test/deploymatrix                      # each method with each version, once
//	make suite NAME=check-deployments                             # every combination
//	go test ./test/deploymatrix -v -only 'roll/hangs/100' -samples 48 -seed 7
package deploymatrix
