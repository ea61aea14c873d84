// Package standin has stand-ins for programs around a cluster: a TCP server with its client, a trace
// collector and a deployment command. The end-to-end tests, the benchmarks and jepsen-lite use them.
package standin
