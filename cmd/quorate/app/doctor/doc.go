// Package doctor implements the checks of `quorate doctor` and writes support bundles. ExamineReplica
// lists the checks for a running replica, and ExamineHost those for a host on which none is running.
package doctor
