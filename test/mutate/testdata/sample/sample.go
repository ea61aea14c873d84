package sample

func isAdult(age int) bool { return age >= 18 }

func greet(name string) string { return "Hello, " + name }
