// Package control plans, assesses and commits the changes that operators make.
package control
