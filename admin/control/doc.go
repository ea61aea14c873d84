// Package control plans, assesses and commits every change that an operator makes, whoever asks: the command line,
// the API, the console or the manager page.
//
// A method of Call resolves a request to a whatif.Change, passes that to commit, and describes the result.
package control
