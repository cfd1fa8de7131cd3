// The storage accounting of etcd's users and roles, and the checks of their rows after a restore.
extension UserSpace {
    public static var account: SpaceID { .keyValue }

    public static func isAuthenticationEnabled(in reader: any OrderedReader) throws -> Bool {
        try UserReader(reader).rules().areEnabled
    }

    public static func checkRestored(_ numbers: RestoredNumbers) throws {
        try numbers.check("auth revision", AccessRules(from: numbers.reader).revision)
    }
}

extension UserCommand {
    public var storageDemand: StorageDemand {
        switch self {
        case .addUser, .addRole, .setPassword, .grantRole, .grantPermission: .growth
        default: .exempt
        }
    }
}
