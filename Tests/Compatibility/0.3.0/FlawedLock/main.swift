import Exploration

Explorer(HymansLock()).main()
