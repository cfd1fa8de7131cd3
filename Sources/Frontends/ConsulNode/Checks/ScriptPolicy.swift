/// Which checks may run programs, with the rights of this process.
package enum ScriptPolicy: Sendable { case none, fromFiles, all }
