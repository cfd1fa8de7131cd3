/// The page's style: the diagram with the list of events below it, and what is known at the side.
enum PageStyle {
    static let text = """
        \(Palette.variables)
        * { box-sizing: border-box }
        html, body { height: 100%; margin: 0 }
        body { display: flex; flex-direction: column; background: var(--back); color: var(--text);
          font: 14px/1.45 system-ui, sans-serif }
        a { color: inherit } [hidden] { display: none !important }
        header { padding: 12px 18px 8px; border-bottom: 1px solid var(--line) }
        h1 { font-size: 17px; margin: 0 0 4px }
        .verdict { font-size: 12.5px; font-weight: 600; color: var(--quiet); margin-left: 8px; display: inline-block }
        #command { margin: 0 0 8px; color: var(--quiet); overflow-wrap: anywhere }
        code { font: 12.5px ui-monospace, monospace }
        nav { display: flex; flex-wrap: wrap; gap: 0 18px; color: var(--quiet) } nav a { padding: 3px 0 }
        .controls { display: flex; flex-wrap: wrap; gap: 8px; align-items: center; color: var(--quiet) }
        button, select { font: inherit; min-width: 36px; min-height: 32px; padding: 3px 8px; border: 1px solid var(--line);
          border-radius: 6px; background: var(--panel); color: var(--text) }
        button { cursor: pointer } button:disabled { opacity: .5; cursor: default }
        button[aria-pressed=true] { border-color: var(--quiet) }
        input { accent-color: var(--quiet) } input[type=range] { height: 28px }
        summary { min-height: 24px; cursor: pointer }
        #scrub { flex: 1 1 150px }
        #zoom { width: 90px; vertical-align: middle }
        #place { min-width: 92px; text-align: right; font-variant-numeric: tabular-nums }
        #sentence { margin: 10px 0 2px; font-size: 16px; min-height: 1.5em; overflow-wrap: anywhere }
        main { flex: 1; display: grid; min-height: 0; --side: 340px;
          grid-template: "diagram side" minmax(0, 1fr) "story side" auto / minmax(0, 1fr) var(--side) }
        #diagram { grid-area: diagram; overflow: auto; position: relative; outline-offset: -2px }
        #diagram svg { display: block }
        #story { grid-area: story; height: 24vh; overflow: auto; position: relative; margin: 0; padding: 0;
          list-style: none; border-top: 1px solid var(--line); outline-offset: -2px; display: none }
        .told #story { display: block }
        #story li { padding: 2px 12px 2px 62px; text-indent: -52px; min-height: 24px; cursor: pointer;
          overflow-wrap: anywhere; border-left: 3px solid transparent }
        #story li::before { content: attr(data-number); display: inline-block; width: 42px; margin-right: 10px;
          text-indent: 0; text-align: right; color: var(--quiet); font-variant-numeric: tabular-nums }
        #story li[aria-selected=true] { background: var(--panel); border-left-color: var(--text); font-weight: 600 }
        #story li[aria-selected=true] ~ li:not(.wrong) { color: var(--quiet) }
        aside { grid-area: side; overflow: auto; padding: 12px 16px; border-left: 1px solid var(--line);
          background: var(--panel) }
        aside h2, aside summary { font-size: 13px; margin: 14px 0 4px; color: var(--quiet); font-weight: 600 }
        aside h2:first-child { margin-top: 0 }
        aside pre { margin: 0; white-space: pre-wrap; overflow-wrap: anywhere; font: 12.5px/1.45 ui-monospace, monospace }
        .here { font-weight: 600 } .wrong, #sentence.violation { color: var(--wrong); font-weight: 600 }
        pre.zero { color: var(--zero) } pre.one { color: var(--one) } pre.open { color: var(--open) }
        footer { padding: 4px 18px; border-top: 1px solid var(--line); color: var(--quiet); font-size: 12.5px }
        #legend { display: flex; flex-wrap: wrap; gap: 4px 18px }
        footer svg { vertical-align: middle; margin-right: 5px }
        text { font: 13px system-ui, sans-serif; fill: var(--text) } text.here { font-weight: 700 }
        \(Palette.diagram)
        .message.near { stroke-width: 3 } .crowded :is(.message, .head):not(.near, .crossing, .uncaused) { opacity: .25 }
        .ring { fill: none; stroke-width: 1.5 } .ring.past { stroke: var(--past) }
        .ring.future { stroke: var(--future); stroke-dasharray: 2 3 }
        .ring.current { stroke: var(--text); stroke-width: 3.5 }
        .target { fill: transparent; cursor: pointer }
        .later { opacity: .25 }
        text.label, text.mark { font-size: 12px; paint-order: stroke; stroke: var(--back); stroke-width: 4px }
        text.label { font-family: ui-monospace, monospace; text-anchor: middle; stroke-width: 6px; stroke-linejoin: round }
        .now { stroke: var(--quiet); stroke-dasharray: 2 4; opacity: .6 }
        @media (max-width: 760px) {
          main { grid-template: "diagram" minmax(0, 1fr) "side" var(--below, 42%) / minmax(0, 1fr) }
          aside { border-left: 0; border-top: 1px solid var(--line) } header { padding: 8px 12px 4px }
          #sentence { font-size: 14px; margin: 6px 0 0 } h1 { font-size: 15px } .controls { gap: 6px }
          #command { margin-bottom: 4px; white-space: nowrap; overflow-x: auto } footer { padding: 2px 12px } }
        @media (max-height: 480px) { main { grid-template: "diagram side" minmax(0, 1fr) / minmax(0, 1fr) 36% }
          aside, #story { border-top: 0; border-left: 1px solid var(--line) }
          h1, #command { display: inline; margin-right: 10px; white-space: normal }
          header { padding: 4px 12px } #sentence { font-size: 13px; margin: 2px 0 0 } footer { padding: 0 12px }
          .controls { margin-top: 2px } }
        @media (max-width: 760px), (max-height: 480px) { .controls label { display: none }
          nav { flex-wrap: nowrap; white-space: nowrap; overflow-x: auto; scrollbar-width: none }
          #story { grid-area: side; height: auto } .told aside { display: none } }
        """
}
